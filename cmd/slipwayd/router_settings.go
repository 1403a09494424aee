package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"slipway/agent"
	"slipway/agent/router"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
)

// or returns the flags of a node, with the settings of the rack where it has none.
func (f edgeFlags) or(s api.RouterSettings) edgeFlags {
	own := f
	if len(f.proxies) == 0 {
		f.proxies, f.setProto = s.TrustedProxies, s.ProxySetsProto
	}
	f.https = cmp.Or(f.https, s.PublicHTTPS)
	if f.keepAlive == router.KeepAliveDefault {
		f.keepAlive = cmp.Or(s.KeepAlive, f.keepAlive)
	}
	if f.apply(new(router.Config)) != nil { // a router that does not start would be worse
		return own
	}
	return f
}

// describe adds to the attributes of a node which of these flags it has. The CLI warns if a new node lacks them.
func (f edgeFlags) describe(attributes map[string]string) map[string]string {
	var given []string
	for _, flag := range []struct {
		name string
		set  bool
	}{
		{"--trusted-proxy", len(f.proxies) > 0}, {"--proxy-sets-proto", f.setProto}, {"--public-https", f.https != 0},
		{"--keep-alive", f.keepAlive != router.KeepAliveDefault},
	} {
		if flag.set {
			given = append(given, flag.name)
		}
	}
	if len(given) == 0 {
		return attributes
	}
	all := map[string]string{api.AttributeRouterFlags: strings.Join(given, " ")}
	maps.Copy(all, attributes)
	return all
}

// routing is the router of a node, which follows the settings of the rack. They come with the route table, and are kept
// in a file, so that the router has them when the node starts without a server.
type routing struct {
	agent.Ingress
	file   string
	exited atomic.Bool // a router that this agent started has exited

	mu       sync.Mutex
	settings api.RouterSettings
	replace  func() // ends the supervision of the router with older settings
}

func newRouting(proxy agent.Ingress, file string) *routing {
	r := &routing{Ingress: proxy, file: file, replace: func() {}}
	text, _ := os.ReadFile(file) // the next table brings them again
	if json.Unmarshal(text, &r.settings) != nil {
		r.settings = api.RouterSettings{}
	}
	return r
}

// Apply implements agent.Ingress.
func (r *routing) Apply(ctx context.Context, t api.RouteTable) (api.RouterStatus, error) {
	status, err := r.Ingress.Apply(ctx, t)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && !reflect.DeepEqual(t.Settings, r.settings) {
		r.settings = t.Settings
		r.replace()
	}
	return status, err
}

// supervise keeps the router running until ctx ends. With other settings, a new one takes over without a gap.
func (r *routing) supervise(
	ctx context.Context, routerWith func(api.RouterSettings) (*daemon.Daemon, error), log *slog.Logger,
) error {
	for ctx.Err() == nil {
		same, replace := context.WithCancel(ctx)
		r.mu.Lock()
		settings := r.settings
		r.replace = replace
		r.mu.Unlock()
		text, _ := json.Marshal(settings) // it has only numbers and texts
		if err := os.WriteFile(r.file, text, 0o600); err != nil {
			log.Warn("settings of the router not kept", "err", err)
		}
		d, err := routerWith(settings)
		if err == nil {
			d.Exited = func() { r.exited.Store(true) }
			err = d.Supervise(same, log)
		}
		replace()
		if err != nil {
			return fmt.Errorf("run the router: %w", err)
		}
	}
	return nil
}

// whenServing calls then as soon as the router answers. If the router exits first, it returns the router's own error.
func (r *routing) whenServing(ctx context.Context, logFile string, then func() error) error {
	for {
		if _, err := r.Status(ctx); err == nil {
			return then()
		}
		if r.exited.Load() {
			return api.Errorf(api.CodeUnavailable, "the router failed to start: %s", daemon.Failure(logFile))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(10 * time.Millisecond):
		}
	}
}
