// Package hostprobe starts a container that is confined like an app, and lets it try what apps need from a machine.
// So it also finds faults of machines that nobody has thought of. The agent runs it regularly, and
// "slipwayd check" once. The program in the container is the log writer; see probe.go in cmd/sliplog.
package hostprobe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/userns"
	"slipway/runtime"
)

// ID is the ID of the probe's container.
const ID api.ProcessID = "slipway-probe"

// runMax is how long a run may take. A machine that needs longer may only be busy, so that is not a failure.
const runMax = time.Minute

// ErrTimeout is in the error of a run that has not finished in time.
var ErrTimeout = errors.New("the container runtime has not responded in time")

// Step is one thing that the probe tries.
type Step string

// The steps, in the order of the results.
const (
	Start   Step = "start"   // the container starts, and its program runs to its end
	Signal  Step = "signal"  // it starts a child, and ends it with a signal
	Volume  Step = "volume"  // it writes a file to a volume
	DNS     Step = "dns"     // the node's DNS server answers it
	Peer    Step = "peer"    // it connects to another process
	Router  Step = "router"  // it connects to the node's router
	Outside Step = "outside" // it connects to an address that the node reaches
	Inbound Step = "inbound" // the node connects to a process, as its router and its health checks do
)

// Result is the outcome of one step.
type Result struct {
	Step   Step
	Target netip.AddrPort // of a step that uses the network
	Err    error          // nil if the step has passed
}

// Results has the steps that were tried. If Start has failed, it is the only one. A step is left out if the node itself
// does not reach its target.
type Results []Result

// Failed returns the steps that have failed.
func (all Results) Failed() (failed Results) {
	for _, r := range all {
		if r.Err != nil {
			failed = append(failed, r)
		}
	}
	return failed
}

// Engine is the part of a runtime.Runtime that the probe uses.
type Engine interface {
	runtime.Containers
	runtime.Attacher
}

// Config says where and how the probe runs.
type Config struct {
	Engine Engine
	// Volume is a directory that Run creates, and removes with all that it contains.
	Volume string
	// UserNamespace gives the container one.
	UserNamespace bool
	// Network is nil for a run without the steps that use the network.
	Network *Network
}

// Run runs the probe once, and removes what it has created. An error means that it cannot tell whether the machine
// works, for example because containerd does not answer. Only one run may use an engine or a network at a time.
func Run(ctx context.Context, c Config) (Results, error) {
	ctx, cancel := runtime.WithPatience(ctx, runMax)
	defer cancel()
	results, err := c.run(ctx)
	switch code := api.CodeOf(err); {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("the probe was interrupted, or took more than %s: %w", runMax, ErrTimeout)
	case code == api.CodeUnavailable, code == api.CodeExhausted:
		return nil, err
	case err != nil:
		return Results{{Step: Start, Err: err}}, nil
	}
	return append(Results{{Step: Start}}, results...), nil
}

// test is a step, and the line that asks the program in the container for it.
type test struct {
	Result
	line string
}

func (c *Config) run(ctx context.Context) (Results, error) {
	if err := c.remove(ctx); err != nil { // an earlier run may have been cut short
		return nil, err
	}
	defer func() { _ = c.remove(ctx) }() // the next run tries again, and reports the error
	spec := c.spec()
	tests := []test{{Result{Step: Signal}, "signal"}, {Result{Step: Volume}, "write " + spec.Mounts[0].Target}}
	if err := os.Mkdir(c.Volume, 0o755); err != nil {
		return nil, err
	}
	var process netip.AddrPort
	if c.Network != nil {
		link, err := c.Network.open(ctx, spec.Users)
		if err != nil {
			return nil, fmt.Errorf("network: %w", err)
		}
		defer link.listener.Close()
		spec.Network.NetNS, tests = link.netNS, append(tests, c.Network.tests(link)...)
		process = link.addr()
	}
	output, err := c.execute(ctx, spec, tests)
	if err != nil {
		return nil, err
	}
	results, err := parse(output, tests)
	if err != nil || c.Network == nil {
		return results, err
	}
	return append(c.Network.withoutUnreachable(ctx, results), tryInbound(ctx, process)), nil
}

func (c *Config) spec() runtime.Spec {
	s := runtime.Spec{
		ID: ID, Image: runtime.ProbeImage, Init: true, Attach: true,
		Mounts: []runtime.Mount{{Source: c.Volume, Target: "/volume"}},
		Limits: runtime.Limits{CPUShares: 250, Memory: 64 * api.MiB},
	}
	if c.UserNamespace {
		s.Users = userns.Numbered(0) // it does no harm if an app has the same range
	}
	return s
}

// execute runs the container, and returns its output. The program waits for its tests, so no output is missed.
func (c *Config) execute(ctx context.Context, spec runtime.Spec, tests []test) (string, error) {
	if err := c.Engine.Create(ctx, spec); err != nil {
		return "", err
	}
	if _, err := c.Engine.Start(ctx, ID); err != nil {
		return "", err
	}
	var input, output, complaints bytes.Buffer
	for _, t := range tests {
		input.WriteString(t.line + "\n")
	}
	input.WriteString("\n")
	err := c.Engine.Attach(ctx, ID, runtime.Streams{Stdin: &input, Stdout: &output, Stderr: &complaints})
	if err != nil {
		return "", err
	}
	if output.Len() == 0 {
		cause, _, _ := strings.Cut(complaints.String(), "\n")
		return "", fmt.Errorf("its program ended without a result: %.300q", cause)
	}
	return output.String(), nil
}

// parse reads the program's output, which has a line for each test.
func parse(output string, tests []test) (results Results, err error) {
	lines := strings.Split(strings.TrimSuffix(output, "\n"), "\n")
	if len(lines) != len(tests) {
		return nil, fmt.Errorf("its program reported %d of %d results", len(lines), len(tests))
	}
	for i, t := range tests {
		if lines[i] != "ok" {
			t.Err = errors.New(strings.TrimPrefix(lines[i], "failed "))
		}
		results = append(results, t.Result)
	}
	return results, nil
}

// removeMax limits the cleanup, which continues after its context has ended.
const removeMax = 20 * time.Second

func (c *Config) remove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeMax)
	defer cancel()
	err := errors.Join(c.Engine.Remove(ctx, ID), os.RemoveAll(c.Volume))
	if c.Network != nil {
		err = errors.Join(err, c.Network.remove(ctx))
	}
	if err != nil && ctx.Err() != nil {
		return api.Errorf(api.CodeUnavailable, "remove the last probe: %v: %w", err, ErrTimeout)
	}
	return err
}

// String describes the result in a sentence for users.
func (r Result) String() string {
	can, cannot := "a container can ", "a container cannot "
	what := map[Step]string{
		Start: "start", Signal: "signal its own child process", Volume: "write to a volume",
		DNS: "query the node's DNS server", Peer: "connect to another process", Router: "connect to the router",
		Outside: "connect to " + r.Target.String(),
	}[r.Step]
	if r.Step == Inbound {
		can, cannot, what = "the node can ", "the node cannot ", "connect to its processes"
	}
	switch {
	case r.Err == nil:
		return can + what
	case r.Step == Outside:
		return fmt.Sprintf("%s%s, although its node can: %v", cannot, what, r.Err)
	}
	return fmt.Sprintf("%s%s: %v", cannot, what, r.Err)
}
