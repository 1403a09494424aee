package bubble

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/agent"
	"slipway/api"
	"slipway/api/client"
	identity "slipway/api/machine"
	"slipway/internal/waiting"
	"slipway/server"
)

// givesUp runs a command line that must fail within a span of time, with an error that has some texts.
func (r *rack) givesUp(line string, least, most time.Duration, texts ...string) {
	r.t.Helper()
	began := time.Now()
	_, err := r.tries("slipway " + line)
	took := time.Since(began)
	r.t.Logf("after %s: %v", took, err)
	if err == nil || took < least || took > most {
		r.t.Errorf("%s ends after %s with %v, want an error after %s to %s", line, took, err, least, most)
		return
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			r.t.Errorf("%s does not say %q: %v", line, text, err)
		}
	}
}

// sourceWith returns a directory with a manifest.
func sourceWith(t *testing.T, text string) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestCommandsGiveUpWhenTheOnlyNodeIsDown(t *testing.T) {
	source := sourceWith(t, manifest(1, ""))
	inBubbleWith(t, func(r *rack) { r.ledger = newLedger() }, func(r *rack) {
		m := newMachine(r, "n1")
		m.startAgent()
		defer m.shutDown()
		(&ledgerApp{rack: r}).deployShop(1)
		r.must(r.tries("slipway resources backup usual -a shop"))
		backups, err := r.Backups(r.ctx, "shop")
		r.must(nil, err)
		for _, app := range []api.AppName{"blog", "gone"} {
			succeeded(r, r.deploy(app, manifest(1, "")))
		}
		succeeded(r, r.set("blog", map[string]string{"VERSION": "two"}))
		r.must(r.tries("slipway apps remove gone"))
		m.powerOff()
		wait(5 * time.Minute)

		for _, c := range []struct{ line, then string }{
			{"apps wait shop", "slipway status"},
			{"deploy " + source + " -a blog", "will not start later"},
			{"deploy --image nginx --port 80 -a site", "will not start later"},
			{"run web --timeout 20 -a shop -- exit 0", "will not run"},
			{"scale web --count 2 -a blog", "keeps trying"},
			{"restart web -a blog", "keeps trying"},
			{"rollback -a blog", "slipway apps cancel -a blog"},
			{"apps wait blog", "slipway deploy --attach -a blog"},
			{"apps undelete gone", "continues"},
			{"jobs run fill -a shop", "slipway jobs cancel"},
			{"apps clone shop --name staging", "continues"},
			{"resources restore usual " + string(backups[0].ID) + " --yes -a shop", "slipway apps operations cancel"},
			{"rack ca rotate --wait", "--force"},
		} {
			r.givesUp(c.line, 0, 30*time.Second, "node n1 is", c.then)
		}
		m.powerOn()
		wait(time.Minute)
		if started := r.processes("site"); len(started) > 0 {
			r.t.Errorf("a build that was given up has started %+v", started)
		}
	})
}

func TestCommandsOutlastAReboot(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "")))
		for _, line := range []string{
			"deploy --image nginx --port 80 -a site", "scale web --count 2 -a shop", "run web -a shop -- exit 0",
			"apps wait shop",
		} {
			r.machines["n1"].powerOff()
			wait(time.Minute)
			ended := make(chan error)
			go func() {
				out, err := r.tries("slipway " + line)
				if !strings.Contains(strings.ToLower(out), "wait") {
					r.t.Errorf("%s does not say that it waits", line)
				}
				ended <- err
			}()
			wait(90 * time.Second)
			r.machines["n1"].powerOn()
			r.must(nil, <-ended)
		}
	})
}

func TestTimeLimitsOfCommands(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "")))
		r.must(r.tries("slipway nodes cordon n1"))
		r.givesUp("run web --timeout 20 -a shop -- exit 0", 20*time.Second, 21*time.Second, "will not run", "cordoned")
		r.givesUp("deploy --image nginx --port 80 --timeout 30 -a site", 30*time.Second, 31*time.Second,
			"timed out after 30s waiting for build", "slipway deploy --attach -a site", "slipway apps cancel -a site")
		r.must(r.tries("slipway nodes uncordon n1"))
		r.must(r.tries("slipway deploy --attach -a site")) // it really continues

		r.givesUp("nodes drain n1 --yes", waiting.RebootMax, 5*time.Minute, "cannot leave", "slipway nodes uncordon")
	})
}

// TestTheAdviceReplacesAToken: only admins hear of a token that expires, and only once it is in use.
func TestTheAdviceReplacesAToken(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: "ci", Role: api.RoleViewer, Life: 9 * 24 * time.Hour})
		r.must(nil, err)
		r.stopServer()
		r.Client.Close()
		wait(7 * 24 * time.Hour)
		r.startServer()
		r.login()
		defer r.Client.Close()
		ci, err := client.Dial(r.ctx, client.Context{Addr: grpcAddr, CA: r.CA(), Token: secret, Dial: r.dial})
		r.must(nil, err)
		defer ci.Close()
		for _, c := range []*client.Client{r.Client, ci} {
			if list, err := c.Troubles(r.ctx, ""); err != nil || len(list) > 0 {
				r.t.Errorf("%+v, %v", list, err)
			}
		}
		list := r.troublesUntil("a warning", func(l []api.Trouble) bool { return len(l) == 1 })
		r.must(r.tries(list[0].Next[0]))
		r.must(r.tries("slipway tokens remove ci"))
		r.troublesUntil("its end", func(l []api.Trouble) bool { return len(l) == 0 })
	})
}

func TestAServerThatCannotRenewIsATrouble(t *testing.T) {
	short := func(r *rack) { r.configure = func(c *server.Config) { c.CertificateLife = 30 * time.Minute } }
	inBubbleWith(t, short, func(r *rack) {
		file := filepath.Join(r.dir, "server", "machine", identity.IdentityFile)
		r.must(nil, os.Remove(file))
		r.must(nil, os.Mkdir(file, 0o700)) // so the new certificate cannot be saved
		r.troublesUntil("a warning", func(l []api.Trouble) bool { return len(l) == 1 && l[0].Reason == "certificate_late" })
		r.must(nil, os.Remove(file))
		wait(2 * time.Minute)
		if list, err := r.Troubles(r.ctx, ""); err != nil || len(list) > 0 {
			r.t.Errorf("after the renewal: %+v, %v", list, err)
		}
	})
}

func TestADeploymentNamesTheRouterOfAStoppedAgent(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.types("slipway nodes cordon n2")
		succeeded(r, r.deploy("shop", bare(1, "")))
		m := r.machines["n2"]
		m.stop()
		m.removed.Store(true) // its router keeps its last table beyond the drain time
		ctx, cancel := context.WithCancel(r.ctx)
		conn := m.dial()
		var standIn sync.WaitGroup
		standIn.Go(func() { agent.StandIn(ctx, conn, m.id) })
		began := time.Now()
		r.types("slipway env set VERSION=two --promote -a shop", "the router on node n2 has outdated routes")
		t.Logf("the deployment took %s", time.Since(began))
		cancel()
		standIn.Wait()
		conn.Close()
		m.startAgent()
	})
}
