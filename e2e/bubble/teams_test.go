package bubble

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/isolation"
	"slipway/server"
)

// team creates a team, and returns the rack as a member sees it.
func (r *rack) team(name api.TeamName, q api.Quota) *rack {
	r.must(r.CreateTeam(r.ctx, api.Team{Name: name, Quota: q}))
	_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: string(name), Role: api.RoleDeployer, Teams: []api.TeamName{name}})
	r.must(nil, err)
	c, err := client.Dial(r.ctx, client.Context{Addr: grpcAddr, CA: r.file(server.TrustFile), Token: secret, Dial: r.dial})
	r.must(nil, err)
	return &rack{Client: c, t: r.t, ctx: r.ctx, dir: r.dir, machines: r.machines}
}

// fails returns a check of the last result of a call.
func (r *rack) fails(code api.Code, text string) func(any, error) {
	return func(_ any, err error) {
		r.t.Helper()
		if api.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
			r.t.Errorf("%v, want %s with %q", err, code, text)
		}
	}
}

func sized(copies int, more string) string {
	return strings.Replace(bare(1, ""), "    scale: 1\n", fmt.Sprintf("    scale: {count: %d, cpu: 100, memory: 64}\n%s", copies, more), 1)
}

func TestTeamsSeeAndReachOnlyTheirApps(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		red, blue := r.team("red", api.Quota{}), r.team("blue", api.Quota{})
		defer red.Close()
		defer blue.Close()
		succeeded(r, red.deploy("shop", sized(1, "")))
		succeeded(r, red.deploy("cache", "resources:\n  cache:\n    type: memcached\n"))
		succeeded(r, blue.deploy("blog", sized(1, "")))
		succeeded(r, blue.deploy("feed", sized(1, "    allow: [shop, later]\n")))
		succeeded(r, r.deploy("wiki", sized(1, "")))
		f := &r.machines["n1"].firewall
		for call, want := range map[[2]api.AppName]isolation.Reason{
			{"cache", "shop"}: isolation.None, {"blog", "shop"}: isolation.ByTeam, {"wiki", "shop"}: isolation.ByTeam,
			{"shop", "wiki"}: isolation.ByTeam, {"shop", "feed"}: isolation.None, {"cache", "feed"}: isolation.ByManifest,
		} {
			if got := f.refuses(call[0], call[1], "web"); got != want {
				t.Errorf("%v: %q, want %q", call, got, want)
			}
		}

		var seen []any
		add := func(answer any, err error) { r.must(nil, err); seen = append(seen, answer) }
		add(blue.Apps(r.ctx))
		add(blue.Teams(r.ctx))
		add(blue.Processes(r.ctx, client.ProcessFilter{}))
		add(blue.Troubles(r.ctx, ""))
		add(blue.Domains(r.ctx, ""))
		r.must(nil, blue.Events(r.ctx, client.EventQuery{Past: true}, func(e api.Event) error { add(e, nil); return nil }))
		if all := fmt.Sprintf("%+v", seen); !strings.Contains(all, "blog") || strings.Contains(all, "shop") ||
			strings.Contains(all, "wiki") || strings.Contains(all, ":red") {
			t.Errorf("blue sees %s", all)
		}
		link, err := r.Link(r.ctx, "cache", "blog", "")
		r.must(nil, err)
		r.fails(api.CodeDenied, "outside its team")(r.SetEnv(r.ctx, "blog", link))
		succeeded(r, blue.set("blog", map[string]string{"EARLY": "memcached://resource-new.new.rack.local"}))
		succeeded(r, red.deploy("new", "resources:\n  new:\n    type: memcached\n"))
		if f.refuses("blog", "new", "resource-new") != isolation.ByDefault {
			t.Error("a variable from before has opened the resource of another team")
		}
		r.fails(api.CodeDenied, "does not reach")(blue.App(r.ctx, "shop"))
		r.fails(api.CodeDenied, "does not reach")(blue.BeginClone(r.ctx, api.CloneRequest{Origin: "shop", Name: "copy"}, nil))
		r.fails(api.CodeDenied, "not for team")(blue.CreateTeamApp(r.ctx, "spy", "red"))
		r.fails(api.CodeDenied, "allow list")(red.CreateApp(r.ctx, "later"))

		// The name of a deleted app stays with its team, also for a token of that app alone.
		job := r.as("job", "shop")
		defer job.Close()
		r.must(nil, red.DeleteApp(r.ctx, "shop"))
		r.await("the end of shop", time.Minute, func() bool { _, err := red.App(r.ctx, "shop"); return api.CodeOf(err) == api.CodeNotFound })
		r.fails(api.CodeDenied, "deleted app")(blue.CreateApp(r.ctx, "shop"))
		r.fails(api.CodeNotFound, "deleted app")(blue.UndeleteApp(r.ctx, "shop"))
		if a, err := job.CreateApp(r.ctx, "shop"); err != nil || a.Team != "red" {
			t.Errorf("created again: %+v, %v", a, err)
		}

		// A stream ends when its app leaves the team.
		ctx, cancel := context.WithTimeout(r.ctx, time.Minute)
		defer cancel()
		var moved sync.WaitGroup
		moved.Go(func() {
			time.Sleep(time.Second) // virtual time
			if err := r.MoveApp(r.ctx, "blog", "red"); err != nil {
				t.Error(err)
			}
		})
		err = blue.Logs(ctx, api.LogQuery{App: "blog", Follow: true}, func([]api.LogLine) error { return nil })
		moved.Wait()
		r.fails(api.CodeDenied, "does not reach")(nil, err)
	})
}

func TestTeamsInTheConvoxAPI(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		for _, name := range []api.TeamName{"red", "blue"} {
			r.must(r.CreateTeam(r.ctx, api.Team{Name: name}))
			_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: string(name), Role: api.RoleDeployer, Teams: []api.TeamName{name}})
			r.must(nil, err)
			c.tokens[string(name)] = secret
		}
		c.expect(ask{row: "POST /apps", as: "red", form: url.Values{"name": {"shop"}}, want: `"name":"shop"`})
		if a, err := r.App(r.ctx, "shop"); err != nil || a.Team != "red" {
			t.Errorf("%+v, %v", a, err)
		}
		c.expect(ask{row: "GET /apps", as: "red", want: `"name":"shop"`})
		c.expect(ask{row: "GET /apps", as: "blue", want: `^\[\]`})
		c.expect(ask{row: "GET /system/metrics", as: "blue", status: http.StatusForbidden, want: "only some apps"})
	})
}

func TestTeamsStayWithinTheirQuota(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		red := r.team("red", api.Quota{CPU: new(api.MilliCPU(500))})
		defer red.Close()
		first := red.deploy("shop", sized(3, ""))
		succeeded(r, red.deploy("shop", sized(1, "")))
		succeeded(r, red.deploy("blog", sized(1, "")))
		var both sync.WaitGroup
		var errs [2]error
		for i, app := range []api.AppName{"shop", "blog"} {
			both.Go(func() { _, errs[i] = red.Scale(r.ctx, app, "web", client.Scale{Count: new(4)}) })
		}
		if both.Wait(); (errs[0] == nil) == (errs[1] == nil) {
			t.Fatalf("of two that each fit alone, one must pass: %v", errs)
		}
		r.must(red.Scale(r.ctx, "shop", "web", client.Scale{Reset: true}))
		r.must(red.Scale(r.ctx, "blog", "web", client.Scale{Count: new(4)}))

		const full = "the quota of team red for cpu is 0.5"
		build := func(text string) (api.BuildInfo, error) {
			return red.CreateBuild(r.ctx, "shop", client.Build{Manifest: text, ManifestFile: "convox.yml", Options: api.BuildOptions{Promote: true}})
		}
		r.fails(api.CodeExhausted, full)(build(sized(2, "")))
		r.fails(api.CodeExhausted, full)(red.BeginClone(r.ctx, api.CloneRequest{Origin: "shop", Name: "copy"}, nil))
		r.fails(api.CodeExhausted, "priority 100")(build(sized(1, "    priority: 100\n")))
		r.fails(api.CodeConflict, "no NFS directory")(build(sized(1, "    volumeOptions:\n      - nfs: {server: files.test, path: /blue, mountPath: /data}\n")))
		for _, change := range []client.WhatIf{{Scale: map[api.ServiceName]int{"web": 2}}, {Deploy: sized(2, "")}} {
			if w, err := red.WhatIf(r.ctx, "shop", change); err != nil || w.Fits || !strings.Contains(w.Quota, full) {
				t.Errorf("what if: %+v, %v", w, err)
			}
		}

		// At the limit and above it, a deployment has its extra copies, and a rollback passes, also to
		// a release that needs more now than it did.
		succeeded(r, red.set("blog", map[string]string{"VERSION": "two"}))
		r.must(red.Scale(r.ctx, "shop", "web", client.Scale{Memory: new(api.GiB)}))
		r.must(r.SetTeam(r.ctx, api.Team{Name: "red", Quota: api.Quota{CPU: new(api.MilliCPU(100))}}))
		back, err := red.Rollback(r.ctx, "shop", string(first.Release))
		r.must(nil, err)
		succeeded(r, red.end("shop", back.ID))
		r.machines["n1"].powerCycle(time.Minute)
		r.await("all copies again", 5*time.Minute, func() bool { return len(r.machines["n1"].serving()) == 7 })
		if w, err := red.Why(r.ctx, "shop", ""); err != nil || !strings.Contains(fmt.Sprint(w.Causes), "cannot grow: the quota of team red") {
			t.Errorf("why: %+v, %v", w, err)
		}
	})
}

// TestOtherVariablesGetARollbackNoRoom: a rollback needs no room only for what has been active.
func TestOtherVariablesGetARollbackNoRoom(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		red := r.team("red", api.Quota{CPU: new(api.MilliCPU(500))})
		defer red.Close()
		fixed := red.deploy("shop", sized(3, ""))
		succeeded(r, red.set("shop", map[string]string{"COPIES": "1"}))
		variable := red.deploy("shop", strings.Replace(sized(77, ""), "77", "${COPIES}", 1))
		succeeded(r, variable)
		succeeded(r, red.deploy("shop", sized(1, "")))
		succeeded(r, red.set("shop", map[string]string{"COPIES": "9"}))
		r.fails(api.CodeExhausted, "the quota of team red")(red.RollbackCode(r.ctx, "shop", string(variable.Release)))

		r.must(r.SetTeam(r.ctx, api.Team{Name: "red", Quota: api.Quota{CPU: new(api.MilliCPU(100))}}))
		back, err := red.RollbackCode(r.ctx, "shop", string(fixed.Release))
		r.must(nil, err)
		succeeded(r, red.end("shop", back.ID))
	})
}
