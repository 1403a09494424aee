package vault

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/server/panics"
)

// Peer is another server of the rack.
type Peer struct {
	Name string
	URL  string // of its HTTP listener
	// Voter means that it counts towards a majority.
	Voter bool
}

const (
	// answerMax is how long a server may take to answer a request without a body.
	answerMax = 15 * time.Second
	// stallMax is how long a transfer may stand still.
	stallMax = time.Minute
	// lateMin is how long the other servers may go on at least, once a majority has a change. They catch up later.
	lateMin = 2 * time.Second
)

// majority calls do for all other servers at once, and returns when it has succeeded for enough of them to make a
// majority with this one. The remaining calls get as much time again.
func (s *Store) majority(ctx context.Context, do func(context.Context, Peer) error) error {
	peers, err := s.cfg.Peers()
	if err != nil || len(peers) == 0 {
		return err
	}
	calls, cancel := context.WithCancel(s.life)
	began, voters, results := time.Now(), 0, make(chan error, len(peers))
	for _, p := range peers {
		if p.Voter {
			voters++
		}
		go func() {
			if err := panics.Catch(ctx, func() error { return do(calls, p) }); p.Voter && err != nil {
				results <- fmt.Errorf("server %s: %w", p.Name, err)
			} else if p.Voter {
				results <- nil
			}
		}()
	}
	if err := awaitMajority(ctx, voters, results); err != nil {
		cancel()
		return err
	}
	time.AfterFunc(max(lateMin, time.Since(began)), cancel)
	return nil
}

// awaitMajority reads the results of the other voters until they and this server are a majority, or cannot be one.
func awaitMajority(ctx context.Context, others int, results <-chan error) error {
	var failed []string
	code := api.CodeUnavailable
	for needed, done := (others+1)/2, 0; done < needed; {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case err := <-results:
			if err == nil {
				done++
				continue
			}
			if c := api.CodeOf(err); c == api.CodeExhausted || c == api.CodeNotLeader {
				code = c
			}
			if failed = append(failed, err.Error()); others-len(failed) < needed {
				return api.Errorf(code, "no majority of the %d servers: %s", others+1, strings.Join(failed, "; "))
			}
		}
	}
	return nil
}

// spreadFile copies a temporary file to a majority.
func (s *Store) spreadFile(ctx context.Context, term uint64, i id, path string) error {
	return s.majority(ctx, func(ctx context.Context, p Peer) error {
		f, err := os.Open(path)
		if errors.Is(err, os.ErrNotExist) { // the others were faster
			f, err = os.Open(s.at(entry{id: i, held: true}))
		}
		if err != nil {
			return err
		}
		defer f.Close()
		return closed(s.call(ctx, p, http.MethodPut, "file", query(term, i.String()), f))
	})
}

// spreadRemovals tells a majority about removals.
func (s *Store) spreadRemovals(ctx context.Context, term uint64, removals []entry) error {
	body, err := json.Marshal(pathsOf(removals))
	if err != nil {
		return err
	}
	return s.majority(ctx, func(ctx context.Context, p Peer) error {
		return closed(s.call(ctx, p, http.MethodPost, "removals", query(term, ""), bytes.NewReader(body)))
	})
}

// download reads the encrypted content of a file from another server.
func (s *Store) download(ctx context.Context, p Peer, i id) (io.ReadCloser, error) {
	return s.call(ctx, p, http.MethodGet, "file", query(0, i.String()), nil)
}

// difference is what a server has in the shards of its index whose sums are not those of the server that asks.
type difference struct {
	Shards  []int
	Entries []string // as entry.path writes them
}

// compare asks another server how its index differs. That server refuses earlier terms from then on.
func (s *Store) compare(ctx context.Context, p Peer, term uint64) (d difference, err error) {
	s.mu.Lock()
	sums, err := json.Marshal(s.sums)
	s.mu.Unlock()
	if err != nil {
		return d, err
	}
	answer, err := s.call(ctx, p, http.MethodPost, "index", query(term, ""), bytes.NewReader(sums))
	if err != nil {
		return d, err
	}
	defer answer.Close()
	err = json.NewDecoder(answer).Decode(&d)
	return d, err
}

func pathsOf(entries []entry) []string {
	paths := make([]string, len(entries))
	for n, e := range entries {
		paths[n] = e.path()
	}
	return paths
}

// entriesOf reads what pathsOf returned.
func entriesOf(paths []string) ([]entry, error) {
	entries := make([]entry, len(paths))
	for n, path := range paths {
		var ok bool
		if entries[n], ok = parseEntry(path); !ok {
			return nil, api.Errorf(api.CodeInvalid, "%.200q is no entry of a vault", path)
		}
	}
	return entries, nil
}

func query(term uint64, file string) string {
	return url.Values{"term": {strconv.FormatUint(term, 10)}, "file": {file}}.Encode()
}

func closed(body io.ReadCloser, err error) error {
	if err != nil {
		return err
	}
	return body.Close()
}

// errStalled ends a call to a server that hangs, or has lost its power.
var errStalled = api.Errorf(api.CodeUnavailable, "it does not answer")

// call sends a request to another server, and returns the body of a good answer.
func (s *Store) call(ctx context.Context, p Peer, method, path, query string, body io.Reader) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	watch := time.AfterFunc(answerMax, func() { cancel(errStalled) })
	defer watch.Stop()
	if body != nil {
		body = readerFunc(sending(body, watch))
	}
	r, err := http.NewRequestWithContext(ctx, method, p.URL+PeerPath+path+"?"+query, body)
	var res *http.Response
	if err == nil {
		res, err = s.cfg.Client.Do(r)
	}
	if err != nil {
		cancel(nil)
		if withURL := new(url.Error); errors.As(err, &withURL) {
			err = withURL.Err
		}
		return nil, api.Errorf(api.CodeUnavailable, "%w", err)
	}
	answer := &answerBody{res.Body, cancel}
	if res.StatusCode == http.StatusOK {
		return answer, nil
	}
	defer answer.Close()
	text, _ := io.ReadAll(io.LimitReader(answer, 1<<10)) // what has arrived is enough
	code := api.Code(res.Header.Get(codeHeader))
	if code == "" { // the answer is not from the vault's handler
		code = api.CodeUnavailable
	}
	return nil, api.Errorf(code, "%s", bytes.TrimSpace(text))
}

// readerFunc is a function that implements io.Reader.
type readerFunc func(p []byte) (int, error)

// Read calls f.
func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// sending returns a function that reads the body of a request, and puts off its timer each time.
func sending(body io.Reader, watch *time.Timer) func([]byte) (int, error) {
	return func(p []byte) (int, error) {
		if watch.Stop() {
			watch.Reset(stallMax)
		}
		return body.Read(p)
	}
}

// answerBody fails if a read takes too long. The time between two reads does not count.
type answerBody struct {
	body   io.ReadCloser
	cancel context.CancelCauseFunc
}

// Read implements io.Reader.
func (a *answerBody) Read(p []byte) (int, error) {
	defer time.AfterFunc(stallMax, func() { a.cancel(errStalled) }).Stop()
	return a.body.Read(p)
}

// Close implements io.Closer.
func (a *answerBody) Close() error {
	defer a.cancel(nil)
	return a.body.Close()
}
