package check

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/agent/hostprobe"
	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
)

// healthy returns the facts of a machine without problems.
func healthy(o *checkOptions) *facts {
	f := &facts{
		root: true, installer: "apt-get install -y", kernel: "6.1.0-26-amd64",
		cgroup: cgroupFacts{version: 2, controllers: strings.Fields("cpuset cpu io memory pids"), boundsSwap: true},
		dir:    dirFacts{path: "/var/lib/slipway", existing: "/var/lib", filesystem: "ext4", total: 100 * api.GiB, free: 60 * api.GiB, inodes: 1 << 20, inodesAll: 1 << 22},
		clock:  clockFacts{synchronised: true, errorMax: 4 * time.Millisecond},
		files:  1 << 20,
		link:   linkFacts{name: "eth0", mtu: 9001},
		ports:  portsOf(o),
		chains: []chainFact{{family: "ip", table: "filter", name: "FORWARD", hook: "forward", policy: "accept"}},
		peers:  []peerFact{{addr: "10.0.0.12:7420", link: linkFacts{name: "eth0", mtu: 9001}, hasTime: true, offset: 300 * time.Millisecond, precision: 600 * time.Millisecond}},
		daemon: "1.6.20",
		features: []featureFact{{name: "overlay"}, {name: "bridge"}, {name: "veth"}, {name: "vxlan"}, {name: "nftables"},
			{name: "wireguard"}},
		swap: swapFacts{},
	}
	f.forwarding = true
	f.boot = bootFacts{script: true, parameters: grubDefaults, tool: "update-grub"}
	if o.role.hasNode() {
		for _, step := range []hostprobe.Step{hostprobe.Start, hostprobe.Signal, hostprobe.Volume, hostprobe.DNS, hostprobe.Peer} {
			f.container.results = append(f.container.results, hostprobe.Result{Step: step})
		}
	}
	for name, version := range map[string]string{"containerd": "1.6.20", "containerd-shim-runc-v2": "", "runc": "1.3.6", "nft": "1.0.6", "ip": "6.1.0", "tini-static": "", "sliplog": ""} {
		f.programs = append(f.programs, programFact{name: name, path: "/usr/bin/" + name, version: version})
	}
	for i := range syncCount {
		f.dir.syncs = append(f.dir.syncs, time.Duration(i+1)*10*time.Microsecond)
		f.peers[0].trips = append(f.peers[0].trips, 300*time.Microsecond)
	}
	return f
}

// optionsFor returns the options that the command uses for a role.
func optionsFor(t *testing.T, r checkRole) *checkOptions {
	t.Helper()
	o := &checkOptions{role: r, dir: "/var/lib/slipway", containerd: daemon.ContainerdAuto, http: 80, https: 443, networkFlag: "10.192.0.0/10"}
	if err := o.complete(func(string) bool { return false }); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestJudgeLetsHealthyMachinesIn(t *testing.T) {
	for r, least := range map[checkRole]int{roleServer: 15, roleAgent: 29, roleDev: 30} {
		o := optionsFor(t, r)
		found := evaluate(o, healthy(o))
		for _, f := range found {
			if f.Status != statusOK || f.Message == "" || f.Fix != "" {
				t.Errorf("%s: %+v", r, f)
			}
		}
		if len(found) < least {
			t.Errorf("%s: only %d findings", r, len(found))
		}
	}
}

// program returns a change that replaces what is known of one program.
func program(name string, to programFact) func(*facts) {
	return func(f *facts) {
		i := slices.IndexFunc(f.programs, func(p programFact) bool { return p.name == name })
		to.name = name
		f.programs[i] = to
	}
}

// taken returns a change after which a port is in use.
func taken(port int, h portOwner) func(*facts) {
	return func(f *facts) {
		i := slices.IndexFunc(f.ports, func(p portFact) bool { return p.port == port })
		f.ports[i].err, f.ports[i].owner = "address already in use", h
	}
}

// fails returns a change after which a step of the probe fails.
func fails(step hostprobe.Step) func(*facts) {
	return func(f *facts) {
		i := slices.IndexFunc(f.container.results, func(r hostprobe.Result) bool { return r.Step == step })
		f.container.results[i].Err = errors.New("the cause")
	}
}

func forwardDrops(c chainFact) func(*facts) {
	return func(f *facts) {
		fails(hostprobe.Peer)(f)
		c.hook, c.policy = "forward", "drop"
		f.chains = append(f.chains, c)
	}
}

func peerIs(err dialError) func(*facts) {
	return func(f *facts) { f.peers[0].err, f.peers[0].cause = err, "the cause" }
}

// TestJudgeNamesWhatIsWrong breaks one thing at a time, and checks that only this is reported, with a fix.
func TestJudgeNamesWhatIsWrong(t *testing.T) {
	for _, c := range slices.Concat(hostFaults(), networkFaults()) {
		t.Run(c.name, func(t *testing.T) {
			o := optionsFor(t, c.role)
			facts := healthy(o)
			c.change(facts)
			var wrong []finding
			for _, f := range evaluate(o, facts) {
				if f.Status != statusOK {
					wrong = append(wrong, f)
				}
				if f.Status == statusFailed && f.Fix == "" {
					t.Errorf("no way out: %+v", f)
				}
			}
			if len(wrong) != 1 {
				t.Fatalf("found %+v", wrong)
			}
			w := wrong[0]
			if w.Check != c.check || w.Object != c.object || w.Status != c.status || !strings.Contains(w.Message, c.says) || !strings.Contains(w.Fix, c.fix) {
				t.Errorf("found %+v\nwant %s %q %s, saying %q, fixed by %q", w, c.check, c.object, c.status, c.says, c.fix)
			}
		})
	}
}

// TestAnUntestedProbeAddressIsReported: a mistyped --probe-address must not look like a passed test.
func TestAnUntestedProbeAddressIsReported(t *testing.T) {
	o := optionsFor(t, roleAgent)
	o.probed = []string{"db.example.com:5432", "db.exmaple.com:5432"}
	f := healthy(o)
	warns := func(f finding) bool { return f.Object == "probe-address" && f.Status == statusWarning }
	for tested, want := range []bool{true, true, false} {
		if got := slices.ContainsFunc(evaluate(o, f), warns); got != want {
			t.Errorf("with %d of 2 addresses tested, the warning is %v", tested, got)
		}
		f.container.results = append(f.container.results, hostprobe.Result{Step: hostprobe.Outside})
	}
}

// TestJudgeOfWhatRuns: a port that the rack itself uses is no problem.
func TestJudgeOfWhatRuns(t *testing.T) {
	o := optionsFor(t, roleAgent)
	f := healthy(o)
	taken(443, portOwner{program: "slipwayd", pid: 9, unit: "slipway-agent.service"})(f)
	taken(vxlanPort, portOwner{device: "slx1a2b"})(f)
	for _, got := range evaluate(o, f) {
		if got.Status != statusOK {
			t.Errorf("found %+v", got)
		}
		if got.Object == "tcp/443" && !strings.Contains(got.Message, "process 9") {
			t.Errorf("said %q", got.Message)
		}
	}
}

func TestQuantile(t *testing.T) {
	times := make([]time.Duration, 50)
	for i := range times {
		times[i] = time.Duration(i + 1)
	}
	for percent, want := range map[int]time.Duration{50: 25, 99: 50, 100: 50, 1: 1, 0: 1} {
		if got := quantile(times, percent); got != want {
			t.Errorf("p%d is %d, want %d", percent, got, want)
		}
	}
	if quantile(nil, 50) != 0 {
		t.Error("of nothing")
	}
}
