package peers

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Sink receives the bytes of a download. It is an alias, so that packages can use a Peers through an interface without
// importing this package.
type Sink = interface {
	io.Writer
	// Reset is called with the size, in bytes, before the first byte. If it is called again, everything before must be
	// discarded, because it did not match the digest.
	Reset(size int64) error
}

// rateMin is how many bytes a peer must send in each idle time while there are others to ask.
const rateMin = 256 << 10

// Download writes the content at path to sink, and returns nil once its digest, "sha256:…", is verified. If a peer
// crashes or is too slow, the next one continues at the same byte. If the bytes are wrong, the download starts again,
// without the peer that sent them. The error has the code not_found if no peer has the content, and unavailable if not
// every peer could be asked. An error of sink ends the download.
func (p *Peers) Download(ctx context.Context, path, digest string, sink Sink) error {
	d := &download{Peers: p, path: path, digest: digest, sink: sink, sum: sha256.New(), excluded: map[string]bool{},
		senders: map[string]bool{}}
	var last error
	// in the second round, slow is better than nothing
	for _, limit := range []limits{{min(p.idle, AnswerMax), rateMin}, {p.idle, 1}} {
		for _, peer := range p.orderFor(path) {
			if d.excluded[peer.ID] {
				continue
			}
			err := d.from(ctx, peer, limit)
			switch {
			case err == nil:
				return nil
			case ctx.Err() != nil:
				return context.Cause(ctx)
			case d.sinkErr != nil:
				return d.sinkErr
			case errors.Is(err, ErrNotFound):
				d.excluded[peer.ID] = true
			default:
				last = err
			}
		}
	}
	return p.fetchError(path, last)
}

// limits are the minimum requirements for a peer.
type limits struct {
	answer time.Duration // until the response begins
	floor  int64         // bytes in each idle time
}

// download is the state of one call of Download.
type download struct {
	*Peers
	path, digest string
	sink         Sink
	sinkErr      error

	size     int64 // bytes, known once got > 0
	got      atomic.Int64
	sum      hash.Hash
	senders  map[string]bool // the peers whose bytes are in sum
	excluded map[string]bool // the peers that are not asked again
	// singleSource means that each peer has to send everything: the bytes of several peers together were wrong, and it is
	// unknown whose.
	singleSource bool
}

// from downloads the missing bytes from one peer.
func (d *download) from(ctx context.Context, peer Peer, limit limits) error {
	if d.singleSource {
		d.restart()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() { d.watch(ctx, cancel, limit.floor) })
	unanswered := time.AfterFunc(limit.answer, func() { cancel(errStalled) })
	defer unanswered.Stop()

	byteRange := ""
	if d.got.Load() > 0 {
		byteRange = fmt.Sprintf("bytes=%d-", d.got.Load())
	}
	resp, err := d.ask(ctx, peer, http.MethodGet, d.path, byteRange)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	unanswered.Stop()
	if err := d.begin(resp); err != nil {
		return fmt.Errorf("server %s: %w", peer.ID, err)
	}
	d.senders[peer.ID] = true
	if _, err := io.CopyBuffer(d, resp.Body, make([]byte, 256<<10)); err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		if errors.Is(err, errStalled) {
			d.note(peer.ID, false)
		}
		return fmt.Errorf("server %s after %d of %d bytes: %w", peer.ID, d.got.Load(), d.size, err)
	}
	return d.verify(peer)
}

// watch cancels a download that receives less than floor bytes in an idle time.
func (d *download) watch(ctx context.Context, cancel context.CancelCauseFunc, floor int64) {
	tick := time.NewTicker(d.idle)
	defer tick.Stop()
	last := d.got.Load()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			now := d.got.Load()
			if now-last < floor {
				cancel(errStalled)
				return
			}
			last = now
		}
	}
}

// begin checks that a response continues where the last one stopped.
func (d *download) begin(resp *http.Response) error {
	got := d.got.Load()
	if got > 0 {
		want := fmt.Sprintf("bytes %d-%d/%d", got, d.size-1, d.size)
		if resp.StatusCode != http.StatusPartialContent || resp.Header.Get("Content-Range") != want {
			return fmt.Errorf("it answers %s with %q, not with %q", resp.Status, resp.Header.Get("Content-Range"), want)
		}
		return nil
	}
	if resp.StatusCode != http.StatusOK || resp.ContentLength < 0 {
		return fmt.Errorf("it answers %s without the size", resp.Status)
	}
	d.size = resp.ContentLength
	d.sinkErr = d.sink.Reset(d.size)
	return d.sinkErr
}

// Write implements io.Writer.
func (d *download) Write(p []byte) (int, error) {
	if _, err := d.sink.Write(p); err != nil {
		d.sinkErr = err
		return 0, err
	}
	d.sum.Write(p)
	d.got.Add(int64(len(p)))
	return len(p), nil
}

// verify checks the digest of the received bytes. If they are wrong and all from one peer, that peer is not asked
// again.
func (d *download) verify(peer Peer) error {
	if "sha256:"+hex.EncodeToString(d.sum.Sum(nil)) == d.digest {
		return nil
	}
	err := fmt.Errorf("the bytes of %d servers together are not %s", len(d.senders), d.digest)
	d.singleSource = true
	if len(d.senders) == 1 {
		d.excluded[peer.ID] = true
		err = fmt.Errorf("server %s sent other bytes than %s", peer.ID, d.digest)
		d.blame(peer.ID, d.path)
	}
	d.restart()
	return err
}

func (d *download) restart() {
	d.got.Store(0)
	d.sum.Reset()
	clear(d.senders)
}
