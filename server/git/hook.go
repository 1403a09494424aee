package git

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"slipway/server/git/githosts"
)

const (
	// deliveryMax limits a delivery, in bytes. The next poll finds what a larger one was about.
	deliveryMax = 5 << 20
	// deliveriesMax limits how many are read at once, and deliveryTime how long each may take.
	deliveriesMax = 32
	deliveryTime  = 10 * time.Second
)

// Hooks returns the handler of HookPath, which runs on each server. pass gives a hint to the leader.
func (r *Runner) Hooks(pass func(ctx context.Context, host string, repository int64) error) http.Handler {
	reading := make(chan struct{}, deliveriesMax)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		ctx, cancel := context.WithTimeout(req.Context(), deliveryTime)
		defer cancel()
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(deliveryTime)) // fails only in tests
		h, ok := r.Store.View().GitHost(strings.TrimPrefix(req.URL.Path, HookPath))
		switch {
		case !ok:
			http.NotFound(w, req)
			return
		case req.ContentLength > deliveryMax:
			http.Error(w, "the delivery is too large", http.StatusRequestEntityTooLarge)
			return
		}
		select {
		case reading <- struct{}{}:
			defer func() { <-reading }()
		case <-ctx.Done():
			http.Error(w, "there are too many deliveries", http.StatusServiceUnavailable)
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, deliveryMax))
		if _, large := errors.AsType[*http.MaxBytesError](err); large {
			http.Error(w, "the delivery is too large", http.StatusRequestEntityTooLarge)
			return
		}
		secrets, sealed := r.Secrets.GitHost(h)
		if err != nil || sealed != nil || !githosts.Proves(h.Kind, secrets.Hook, req.Header, body) {
			http.Error(w, "the signature is wrong or missing", http.StatusUnauthorized)
			return
		}
		// Without a leader the hint is lost, but the next one looks anyway. GitLab would end a hook that fails.
		if err := pass(ctx, h.Name, githosts.RepositoryOf(body)); err != nil {
			r.Log.Info("webhook not passed on", "host", h.Name, "err", err)
		}
		w.WriteHeader(http.StatusAccepted)
	})
}
