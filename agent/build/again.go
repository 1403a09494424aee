package build

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"slipway/api"
)

const (
	// triesMax is how often a build, or a request of it, is tried while servers of the rack go away.
	triesMax = 4
	// againAfter is the pause before the second try of a build. It doubles, and so outlasts an election.
	againAfter = time.Second
)

// Outlast calls build, and again if it has failed because a server of the rack went away or a download was
// interrupted. The steps that have ended are then in the cache.
func Outlast(
	ctx context.Context, job Job, build func(context.Context, Job) (map[api.ServiceName]api.Image, error),
) (map[api.ServiceName]api.Image, error) {
	var source sourceWatch
	fetch := job.Fetch
	job.Fetch = func(ctx context.Context, digest string) (_ io.ReadCloser, err error) {
		source.ReadCloser, err = fetch(ctx, digest)
		return &source, source.note(err)
	}
	for try := 1; ; try++ {
		source.broken = false
		images, err := build(ctx, job)
		if err == nil || try == triesMax || ctx.Err() != nil {
			return images, err
		}
		why := interruption(err)
		if source.broken {
			why = serverWentAway
		}
		if why == "" {
			return images, err
		}
		job.Log("stderr", fmt.Sprintf("warning: %s, so the build begins again: %v", why, err))
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(againAfter << (try - 1)):
		}
	}
}

const serverWentAway = "a server of the rack went away"

// interruption describes what has interrupted a build that is worth another try. It returns "" for all other errors.
func interruption(err error) string {
	switch {
	case errors.Is(err, errDownloadCut):
		return "the connection to an image's registry broke"
	case isServerLost(err):
		return serverWentAway
	}
	return ""
}

// sourceWatch notes whether the transfer of a source has broken.
type sourceWatch struct {
	io.ReadCloser
	broken bool
}

// Read implements io.Reader.
func (w *sourceWatch) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	return n, w.note(err)
}

func (w *sourceWatch) note(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok && (e.Code == api.CodeUnavailable || e.Code == api.CodeNotLeader) {
		w.broken = true
	}
	return err
}

// rereader repeats a request that reads from the rack's registry and got no answer. Its transport then dials a server
// that is there. Otherwise the engine would look for an image of the rack in the image's own registry.
type rereader struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (t rereader) RoundTrip(req *http.Request) (*http.Response, error) {
	reads := req.URL.Host == api.RackHost && (req.Method == http.MethodGet || req.Method == http.MethodHead)
	for try := 1; ; try++ {
		resp, err := t.Transport.RoundTrip(req)
		if err == nil || !reads || try == triesMax || req.Context().Err() != nil {
			return resp, err
		}
	}
}
