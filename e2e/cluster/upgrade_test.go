package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/raftstore/state"
)

// presentVersion is what the present programs call themselves.
const presentVersion = "dev"

// TestUpgrade takes a rack of the last release to the present one, and on to the next, in part back,
// and there again, machine by machine and under load: no request fails, and no process is touched by it.
func TestUpgrade(t *testing.T) {
	need.Rack(t)
	present, next, released := programs.Need(t), programs.Next(t), programs.LastRelease().Programs(t)
	r := start(t, released, 3, 3)
	r.Tools = present
	r.deploy("shop", copies)
	r.complete("shop", copies)
	l := r.loaded("shop", 50, 25)
	l.begun(r)
	servers, nodes := r.Servers(), r.Nodes()
	last := func(version string) *rig.Part { // the one that leads is upgraded last
		for _, s := range servers {
			if s.Bin() != version && s != r.leader() {
				return s
			}
		}
		return r.leader()
	}
	step := func(what string, do func()) {
		t.Helper()
		began := time.Now()
		do()
		r.whole("shop", copies)
		l.unharmed(what)
		t.Logf("%s: %s", what, time.Since(began).Round(100*time.Millisecond))
		if t.Failed() {
			t.FailNow()
		}
	}

	step("released: first server and first node", func() { r.change(last(present), present); r.change(nodes[0], present) })
	step("released: use with one new server and node", func() { r.use("released-servers") })
	step("released: other servers", func() { r.change(last(present), present); r.change(last(present), present) })
	step("released: use with old nodes", func() { r.use("released-nodes") })
	step("released: other nodes", func() { r.change(nodes[1], present); r.change(nodes[2], present) })
	step("released: finish", func() { r.finish(state.FormatNewest) })

	step("first server", func() { r.change(last(next), next) })
	r.refuses("finish with old servers", "cannot be finished yet; upgrade the remaining servers", "rack", "upgrade", "--finish")
	step("use with one new server", func() { r.use("mixed-servers") })
	step("second server", func() { r.change(last(next), next) })
	step("third server, which leads", func() { r.change(last(next), next) })
	step("first node", func() { r.change(nodes[0], next) })
	step("use with one new node", func() { r.use("mixed-nodes") })
	step("other nodes", func() { r.change(nodes[1], next); r.change(nodes[2], next) })

	step("leader back", func() { r.change(r.leader(), present) })
	step("node back", func() { r.change(nodes[0], present) })
	step("use after the way back", func() { r.use("gone-back") })
	step("server again", func() { r.change(last(next), next) })
	step("node again", func() { r.change(nodes[0], next) })

	step("finish", func() { r.finish(state.FormatNewest + 1) })
	step("use of the next version", func() { r.use("finished") })
	step("old server turned away", func() { r.tooOld(servers[2], next) })
}

// finish ends an upgrade, by which the rack gets a format. Where the versions have the same, there is
// nothing to end.
func (r *rack) finish(format uint32) {
	r.T.Helper()
	u, err := r.PlanUpgrade(r.T.Context())
	if err == nil && u.Format < format {
		r.Must("rack", "upgrade", "--finish")
		u, err = r.PlanUpgrade(r.T.Context())
	}
	if err != nil || u.Next != "" || u.CanFinish() || u.Format != format {
		r.T.Errorf("after the end the upgrade is %+v, %v; want format %d", u, err, format)
	}
}

// change stops a machine's program and starts that of another version, as an upgrade of its package
// does. Nothing that runs in containers may notice.
func (r *rack) change(p *rig.Part, bin string) {
	r.T.Helper()
	r.Must("rack", "upgrade")
	before := r.kept()
	p.Stop()
	p.Use(bin)
	if err := p.Start(); err != nil {
		r.T.Fatal(err)
	}
	r.whole("shop", copies)
	r.runsVersion(p)
	if after := r.kept(); !slices.Equal(before, after) {
		r.T.Errorf("%s with the programs of %s: processes are\n%s\nand were\n%s", p.Name(), bin, strings.Join(after, "\n"), strings.Join(before, "\n"))
	}
}

// versionOf is what the programs of a directory call themselves.
func versionOf(t *testing.T, dir string) string {
	if dir == programs.Need(t) {
		return presentVersion
	}
	return filepath.Base(dir)
}

// runsVersion waits until the rack knows the version of a machine, and until its router, where it has
// one, is of the same, and the only one.
func (r *rack) runsVersion(p *rig.Part) {
	r.T.Helper()
	want := versionOf(r.T, p.Bin())
	r.Await(fmt.Sprintf("version %s of %s", want, p.Name()), time.Minute, func() (string, bool) {
		u, err := r.PlanUpgrade(r.T.Context())
		state, ok := fmt.Sprintln(err), false
		for _, s := range u.Servers {
			state += fmt.Sprintln(s.Name, s.Version, s.Formats)
			ok = ok || s.Name == p.Name() && s.Version == want
		}
		for _, n := range u.Nodes {
			state += fmt.Sprintln(n.Name, n.Version)
			ok = ok || n.Name == p.Name() && n.Version == want
		}
		return state, ok
	})
	if !slices.Contains(r.Nodes(), p) {
		return
	}
	r.Await("router of the same version", 30*time.Second, func() (string, bool) {
		list, err := p.Processes()
		state, routers := fmt.Sprintln(err), 0
		for _, q := range list {
			if len(q.Args) > 1 && q.Args[1] == "router" {
				state += fmt.Sprintln(q)
				if routers++; filepath.Dir(q.Args[0]) != p.Bin() {
					routers = 2
				}
			}
		}
		return state, routers == 1
	})
}

// kept lists what runs of the app, as the machines see it and as the rack does.
func (r *rack) kept() (out []string) {
	r.T.Helper()
	_, where := r.running()
	for line := range strings.Lines(where) {
		out = append(out, strings.TrimSpace(line))
	}
	list, err := r.Processes(r.T.Context(), client.ProcessFilter{App: "shop", Service: "web"})
	if err != nil {
		r.T.Fatal(err)
	}
	for _, p := range list {
		out = append(out, fmt.Sprint(p.ID, " ", p.Node))
	}
	slices.Sort(out)
	return out
}

// use does what people do with a rack: it builds, deploys, changes the environment and scales.
func (r *rack) use(what string) {
	r.T.Helper()
	r.deploy("shop", copies)
	r.Must("env", "set", "WHAT="+what, "--promote", "-a", "shop")
	r.Must("scale", "web", "--count", fmt.Sprint(copies+1), "-a", "shop")
	r.complete("shop", copies+1)
	r.Must("scale", "web", "--count", fmt.Sprint(copies), "-a", "shop")
	r.complete("shop", copies)
	env, _, err := r.Env(r.T.Context(), api.AppName("shop"), "")
	if err != nil || env["WHAT"] != what {
		r.T.Errorf("the environment is %v, %v; want WHAT=%s", env, err, what)
	}
}

// refuses runs the CLI, which has to fail and say why.
func (r *rack) refuses(what, why string, args ...string) {
	r.T.Helper()
	if out, code := r.Slipway(args...); code == 0 || !strings.Contains(out, why) {
		r.T.Errorf("%s: exit code %d, want %q in\n%s", what, code, why, out)
	}
}

// tooOld starts a server with a version that does not read what the rack writes by now: it ends, says
// why, and comes back with the right one.
func (r *rack) tooOld(p *rig.Part, next string) {
	r.T.Helper()
	p.Stop()
	p.Use(programs.Need(r.T))
	if err := p.Start(); err != nil {
		r.T.Fatal(err)
	}
	r.Await("end of "+p.Name()+", which does not read the rack's format", 10*time.Second, func() (string, bool) {
		return p.Output(), p.PID() == 0
	})
	if said := p.Output(); !strings.Contains(said, "install the newer version of slipway again") {
		r.T.Errorf("%s does not say why it ends:\n%s", p.Name(), said)
	}
	p.Use(next)
	if err := p.Start(); err != nil {
		r.T.Fatal(err)
	}
	r.Await("answer of "+p.Name(), 30*time.Second, func() (string, bool) {
		target, err := r.Access(0)
		if err != nil {
			return err.Error(), false
		}
		target.Addr, target.Others = p.Addr(), nil
		one, err := client.Dial(r.T.Context(), target)
		if err != nil {
			return err.Error(), false
		}
		defer one.Close()
		_, err = one.Rack(r.T.Context())
		return fmt.Sprint(err), err == nil
	})
}
