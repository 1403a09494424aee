package bubble

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/server"
	"slipway/server/git/githosts"
	"slipway/server/panics"
)

// serverLog returns the server's logger, which also passes recovered panics to the test.
func (r *rack) serverLog() *slog.Logger {
	return slog.New(slog.NewMultiHandler(r.log("server").Handler(), panicWatch{slog.DiscardHandler, r}))
}

type panicWatch struct {
	slog.Handler
	r *rack
}

func (panicWatch) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelError }

func (w panicWatch) Handle(_ context.Context, record slog.Record) error {
	if record.Message != panics.LogMessage {
		return nil
	}
	var text strings.Builder
	for attr := range record.Attrs {
		fmt.Fprintln(&text, attr)
	}
	if w.r.onPanic == nil {
		w.r.t.Errorf("the server has recovered from a panic:\n%s", &text)
	} else {
		w.r.onPanic(text.String())
	}
	return nil
}

// brokenNames panics for one host name, which a call looks up in a goroutine.
type brokenNames struct{ noNames }

func (b brokenNames) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	if strings.HasPrefix(host, "bug.") {
		panic("in the resolver")
	}
	return b.noNames.LookupNetIP(ctx, network, host)
}

// TestTheRackSurvivesPanics in a call's goroutine, in a fetch that calls share, and in the leader's work.
func TestTheRackSurvivesPanics(t *testing.T) {
	var logged atomic.Value
	prepare := func(r *rack) {
		r.onPanic = func(record string) { logged.Store(record) }
		r.configure = func(cfg *server.Config) {
			cfg.LookUp = brokenNames{}
			cfg.FetchCatalogue = func(context.Context, string, string, string, map[string]string) error { panic("in a catalogue") }
			var fetches atomic.Int32
			cfg.FetchCommit = func(repo githosts.Repository, ctx context.Context, f githosts.Fetch) (githosts.Fetched, error) {
				if fetches.Add(1) == 1 {
					panic("in the first fetch")
				}
				return r.fetchCommit(repo, ctx, f)
			}
		}
	}
	inBubbleWith(t, prepare, func(r *rack) {
		m := newMachine(r, "n1")
		m.startAgent()
		defer m.shutDown()
		succeeded(r, r.deploy("blog", bare(1, "    domain: bug.example.com\n")))
		r.fails(api.CodeInternal, "CheckDomains failed because of a bug")(r.CheckDomains(r.ctx, "blog"))
		r.mentions("the log", logged.Load(), "brokenNames.LookupNetIP")
		trouble := r.trouble("server/", "panicked")
		r.mentions("the trouble", trouble, "the call CheckDomains")
		r.types(trouble.Next[0])

		r.types("slipway templates", "failed because of a bug")

		f := r.newForge()
		defer f.stop()
		f.becomes(f.connect(api.GitSettings{}), api.RunLive, "success")
		r.mentions("the log", logged.Load(), "in the first fetch")
		time.Sleep(time.Hour) // virtual time
		r.fine()
	})
}
