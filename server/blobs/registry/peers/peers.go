package peers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
)

// PeerIdleDefault is longer than a healthy server needs to send its next bytes.
const PeerIdleDefault = 10 * time.Second

// downTime is how long a peer that did not answer is asked only after all others, and not at all by Have.
const downTime = 30 * time.Second

// AnswerMax is how long a peer may take to begin its response while there are others to ask.
const AnswerMax = 2 * time.Second

// lingerTime is how long Spread waits for the last servers once most have the content.
const lingerTime = time.Second

// wrongTime is how long a peer that sent wrong bytes is asked for the same content only after all others.
const wrongTime = time.Hour

// Peer is another server of the rack.
type Peer struct {
	ID string
	// Addr is the host:port of its HTTPS listener.
	Addr string
}

// Peers is a client for the other servers of the rack. It is safe for concurrent use.
type Peers struct {
	List   func() []Peer
	client *http.Client
	idle   time.Duration
	log    *slog.Logger

	mu sync.Mutex

	failed map[string]time.Time // when a peer last did not answer, by ID
	wrong  map[blame]time.Time  // when a peer last sent wrong bytes
}

// blame identifies a peer and the content for which it sent wrong bytes.
type blame struct{ id, path string }

// New returns a client for the peers that list returns at any time; nil means that there are none. A peer that sends
// nothing for the time idle is given up.
func New(list func() []Peer, client *http.Client, idle time.Duration, log *slog.Logger) *Peers {
	p := &Peers{List: list, client: client, idle: idle, log: log, failed: map[string]time.Time{},
		wrong: map[blame]time.Time{}}
	if p.List == nil {
		p.List = func() []Peer { return nil }
	}
	return p
}

// Any reports whether there is another server.
func (p *Peers) Any() bool { return len(p.List()) > 0 }

// ErrNotFound means that a peer does not have the requested content.
var ErrNotFound = errors.New("not there")

// errStalled ends a request to a peer that sends nothing, or almost nothing.
var errStalled = errors.New("it sends too slowly")

// Order returns the peers in random order, to distribute the load. Those that recently did not answer are in down.
func (p *Peers) Order() (up, down []Peer) {
	peers := slices.Clone(p.List())
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, peer := range peers {
		if at, ok := p.failed[peer.ID]; ok && time.Since(at) < downTime {
			down = append(down, peer)
		} else {
			up = append(up, peer)
		}
	}
	return up, down
}

// orderFor returns all peers. Those that sent wrong bytes for path come last, the most recent one at the end, so that
// a retry does not use the same one again.
func (p *Peers) orderFor(path string) []Peer {
	up, down := p.Order()
	peers := append(up, down...)
	p.mu.Lock()
	defer p.mu.Unlock()
	slices.SortStableFunc(peers, func(a, b Peer) int {
		return p.wrong[blame{a.ID, path}].Compare(p.wrong[blame{b.ID, path}])
	})
	return peers
}

// blame records that a peer sent wrong bytes.
func (p *Peers) blame(id, path string) {
	p.log.Error("peer sent wrong content", "peer", id, "path", path)
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.wrong, func(_ blame, at time.Time) bool { return time.Since(at) > wrongTime })
	p.wrong[blame{id, path}] = time.Now()
}

// note records whether a peer answered.
func (p *Peers) note(id string, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ok {
		delete(p.failed, id)
	} else {
		p.failed[id] = time.Now()
	}
	maps.DeleteFunc(p.failed, func(_ string, at time.Time) bool { return time.Since(at) > downTime })
}

// ask sends one request to a peer and returns a successful response, whose body the caller closes. For status 404 the
// error is ErrNotFound.
func (p *Peers) ask(ctx context.Context, peer Peer, method, path, byteRange string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "https://"+peer.Addr+path, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("server %s: %w", peer.ID, err)
	}
	if byteRange != "" {
		req.Header.Set("Range", byteRange)
	}
	resp, err := p.client.Do(req)
	if err != nil {
		cause := context.Cause(ctx)
		if cause == nil || errors.Is(cause, errStalled) || errors.Is(cause, context.DeadlineExceeded) {
			p.note(peer.ID, false)
		}
		if cause != nil {
			err = cause
		}
		return nil, fmt.Errorf("server %s: %w", peer.ID, err)
	}
	p.note(peer.ID, true)
	if resp.StatusCode < 300 {
		return resp, nil
	}
	defer end(resp)
	if resp.StatusCode == http.StatusNotFound {
		return nil, ErrNotFound
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 300)) // only for the error, so it may be incomplete
	return nil, fmt.Errorf("server %s: %s: %s", peer.ID, resp.Status, strings.TrimSpace(string(text)))
}

// end ends a response that was not read to its end. The connection can only be used again after all of it has arrived.
func end(resp *http.Response) {
	_, _ = io.CopyN(io.Discard, resp.Body, restMax) // if it fails, the next request connects again
	_ = resp.Body.Close()
}

// restMax is how much of a response is read for the sake of its connection.
const restMax = 64 << 10

// Answer is the response of a peer that has the requested content.
type Answer struct {
	id   string
	Size int64 // bytes
}

// Have asks all peers at once whether they have the content at path. It ignores peers that do not answer soon, or
// recently did not answer.
func (p *Peers) Have(ctx context.Context, path string) []Answer {
	up, _ := p.Order()
	ctx, cancel := context.WithTimeout(ctx, min(p.idle, AnswerMax))
	defer cancel()
	return p.AskAll(up, func(peer Peer) (Answer, error) { return p.Send(ctx, peer, http.MethodHead, path) })
}

// each calls do for one peer after the other until it succeeds. At first each peer has AnswerMax. If none succeeded,
// those that failed get a second try with the idle time. A peer for which do returns ErrNotFound is not asked again.
func (p *Peers) each(ctx context.Context, path string, do func(context.Context, Peer) error) error {
	var last error
	out := map[string]bool{}
	for _, limit := range []time.Duration{min(p.idle, AnswerMax), p.idle} {
		for _, peer := range p.orderFor(path) {
			if out[peer.ID] {
				continue
			}
			asking, cancel := context.WithTimeout(ctx, limit)
			err := do(asking, peer)
			cancel()
			switch {
			case err == nil:
				return nil
			case ctx.Err() != nil:
				return context.Cause(ctx)
			case errors.Is(err, ErrNotFound):
				out[peer.ID] = true
			default:
				last = err
			}
		}
	}
	return p.fetchError(path, last)
}

// Confirm returns nil if a peer has the content at path.
func (p *Peers) Confirm(ctx context.Context, path string) error {
	return p.each(ctx, path, func(ctx context.Context, peer Peer) error {
		_, err := p.Send(ctx, peer, http.MethodHead, path)
		return err
	})
}

// Holders returns the IDs of the peers that have the content at path.
func (p *Peers) Holders(ctx context.Context, path string) []string {
	return ids(p.Have(ctx, path))
}

// Spread asks every peer to fetch the content at path, which this server has, and returns the IDs of those that have
// it in the end. It waits for all peers until ctx ends. But once most servers of the rack have the content, it waits
// only briefly, and not at all for peers that recently did not answer.
func (p *Peers) Spread(ctx context.Context, path string) []string {
	up, down := p.Order()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var (
		mu      sync.Mutex
		holders = 1 // this server
		linger  *time.Timer
		waiting = len(up)
	)
	out := p.AskAll(append(up, down...), func(peer Peer) (Answer, error) {
		a, err := p.Send(ctx, peer, http.MethodPost, path)
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			holders++
		} else if ctx.Err() == nil {
			p.log.Warn("content not copied to server", "peer", peer.ID, "path", path, "err", err)
		}
		if !slices.Contains(down, peer) {
			waiting--
		}
		most := 2*holders > len(up)+len(down)+1
		switch {
		case most && waiting == 0:
			cancel(errStalled)
		case most && linger == nil:
			linger = time.AfterFunc(lingerTime, func() { cancel(errStalled) })
		}
		return a, err
	})
	if linger != nil {
		linger.Stop()
	}
	return ids(out)
}

func ids(answers []Answer) (out []string) {
	for _, a := range answers {
		out = append(out, a.id)
	}
	slices.Sort(out)
	return out
}

// Send sends a request and ignores the body of the response.
func (p *Peers) Send(ctx context.Context, peer Peer, method, path string) (Answer, error) {
	resp, err := p.ask(ctx, peer, method, path, "")
	if err != nil {
		return Answer{}, err
	}
	end(resp)
	return Answer{peer.ID, resp.ContentLength}, nil
}

// AskAll calls do for all peers at once and returns the answers of those without an error.
func (p *Peers) AskAll(peers []Peer, do func(Peer) (Answer, error)) (out []Answer) {
	var (
		mu sync.Mutex
		wg sync.WaitGroup
	)
	for _, peer := range peers {
		wg.Go(func() {
			if a, err := do(peer); err == nil {
				mu.Lock()
				defer mu.Unlock()
				out = append(out, a)
			}
		})
	}
	wg.Wait()
	return out
}

// Document is a small response that is read into memory.
type Document struct {
	Body      []byte
	MediaType string
	Digest    string
}

// Document gets a manifest of at most ManifestMax bytes from the first peer that has it. If check returns an error for
// it, the next peer is asked.
func (p *Peers) Document(ctx context.Context, path string, check func(Document) error) (doc Document, err error) {
	err = p.each(ctx, path, func(ctx context.Context, peer Peer) (err error) {
		if doc, err = p.documentOf(ctx, peer, path); err != nil {
			return err
		}
		if err := check(doc); err != nil {
			p.blame(peer.ID, path)
			return fmt.Errorf("server %s: %w", peer.ID, err)
		}
		return nil
	})
	return doc, err
}

// ListOf reads a list of any length from a peer, as JSON.
func (p *Peers) ListOf(ctx context.Context, peer Peer, path string, into any) error {
	resp, err := p.ask(ctx, peer, http.MethodGet, path, "")
	if err != nil {
		return err
	}
	defer end(resp)
	if err := json.NewDecoder(resp.Body).Decode(into); err != nil {
		return fmt.Errorf("server %s: %w", peer.ID, err)
	}
	return nil
}

// documentOf reads a manifest or an index from a peer.
func (p *Peers) documentOf(ctx context.Context, peer Peer, path string) (Document, error) {
	resp, err := p.ask(ctx, peer, http.MethodGet, path, "")
	if err != nil {
		return Document{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, ManifestMax+1))
	if err == nil && len(body) > ManifestMax {
		err = fmt.Errorf("%s is larger than %s", path, api.Bytes(ManifestMax))
	}
	if err != nil {
		return Document{}, fmt.Errorf("server %s: %w", peer.ID, err)
	}
	return Document{body, resp.Header.Get("Content-Type"), resp.Header.Get("Docker-Content-Digest")}, nil
}

// fetchError returns the error after no peer could deliver: not_found if all of them answered that they do not have it.
func (p *Peers) fetchError(path string, last error) error {
	if last == nil {
		return api.Errorf(api.CodeNotFound, "no server of the rack has %s", path)
	}
	return api.Errorf(api.CodeUnavailable, "%s is not on this server, and not every other could be asked; try again: %w",
		path, last)
}

// ManifestMax is the longest manifest that distribution accepts, in bytes.
const ManifestMax = 4 << 20
