package rig

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"

	"slipway/e2e/hosts"
)

// Part is one program of a rack: a server, the agent of a node, or both in one process.
type Part struct {
	*hosts.Host        // its machine; nil unless the rack is OnHosts
	Data        string // its data directory
	Log         string // the file with its output

	rack          *Rack
	name, bin     string
	role          string   // command of slipwayd
	flags         []string // where it listens
	api, registry string   // addresses of a server

	replaced bool     // it has joined a rack that others had created
	token    string   // the file with its own join token; "" for that of its role
	more     []string // flags of this program only
	env      []string // variables of this program only

	mu    sync.Mutex
	cmd   *exec.Cmd     // nil if it does not run
	ended chan struct{} // closed when the last program has ended
}

// Name returns the name of its machine, such as server1 or node2.
func (p *Part) Name() string { return p.name }

// Addr returns HOST:PORT of a server, for clients and agents.
func (p *Part) Addr() string { return p.api }

// Bin returns the directory that Start takes the program from.
func (p *Part) Bin() string { return p.bin }

// Use sets the directory that the next Start takes the program from.
func (p *Part) Use(bin string) { p.bin = bin }

// AddFlags adds flags for the next Start.
func (p *Part) AddFlags(flags ...string) { p.more = append(p.more, flags...) }

// Setenv sets an environment variable for the next Start.
func (p *Part) Setenv(name, value string) { p.env = append(p.env, name+"="+value) }

// args returns the command line of the program.
func (p *Part) args() []string {
	r := p.rack
	args := []string{p.role, "--dir", p.Data, "--http", fmt.Sprint(r.HTTP), "--https", fmt.Sprint(r.HTTPS)}
	args = slices.Concat(args, p.flags, r.cfg.Flags, p.more)
	if p.role != "server" {
		args = append(args, "--containerd", "own")
	}
	var others []string
	for _, s := range r.servers {
		if s != p {
			others = append(others, s.api)
		}
	}
	token := joinServerFile
	switch {
	case p.role == "dev":
		return args
	case p == r.servers[0] && !p.replaced:
		return append(args, "--bootstrap")
	case p.role == "agent":
		token = cmp.Or(p.token, joinAgentFile)
	}
	return append(args, "--join", strings.Join(others, ","), "--token-file", r.File(token))
}

// Start starts the program, with the data that are there. It must not be running.
func (p *Part) Start() error {
	out, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer out.Close()
	cmd := exec.Command(filepath.Join(p.bin, "slipwayd"), p.args()...)
	start := cmd.Start
	if p.Host != nil {
		in := p.Command(context.Background(), cmd.Path, cmd.Args[1:]...)
		cmd, start = in.Cmd, in.Start
	}
	cmd.Env = append(os.Environ(), p.env...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // it may outlive this program
	if p.Host == nil && p.rack.cfg.Bound {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
	started, ended := make(chan error), make(chan struct{})
	go func() {
		defer close(ended)
		// A Pdeathsig is tied to the thread that starts the child. Other threads of tests end with their work in a namespace.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := start()
		if err == nil {
			p.mu.Lock()
			p.cmd, p.ended = cmd, ended
			p.mu.Unlock()
		}
		started <- err
		if err == nil {
			p.await(cmd)
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	return nil
}

// await waits until the program ends. If nobody has ended it, it says so.
func (p *Part) await(cmd *exec.Cmd) {
	err := cmd.Wait()
	p.mu.Lock()
	stopped := p.cmd != cmd
	if !stopped {
		p.cmd = nil
	}
	p.mu.Unlock()
	if !stopped && p.rack.cfg.Ended != nil {
		p.rack.cfg.Ended(p, err)
	}
}

// Output returns all that the program has written, since its first start.
func (p *Part) Output() string {
	text, err := os.ReadFile(p.Log)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// PID returns the number of the program's process, or 0 if it does not run.
func (p *Part) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0
	}
	return p.cmd.Process.Pid
}

// Kill ends the program with SIGKILL, and waits for it. Processes that it started continue.
func (p *Part) Kill() { p.end(syscall.SIGKILL) }

// Stop ends the program with SIGTERM, like systemd, and waits for it. Processes in containers continue.
func (p *Part) Stop() { p.end(syscall.SIGTERM) }

func (p *Part) end(sig os.Signal) {
	if cmd, ended := p.take(); cmd != nil {
		_ = cmd.Process.Signal(sig) // it may have ended already
		<-ended
	}
}

// Signal sends a signal to the program, if it runs.
func (p *Part) Signal(sig syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return nil
	}
	return p.cmd.Process.Signal(sig)
}

// Replace removes the data of a server that does not run. When it starts again, it joins the rack as a new server.
func (p *Part) Replace() error {
	p.replaced = true
	return os.RemoveAll(p.Data)
}

// take returns the program, if it runs, so that the caller can end it, and a channel that is closed then.
func (p *Part) take() (cmd *exec.Cmd, ended <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	cmd, p.cmd = p.cmd, nil
	return cmd, p.ended
}

// Down ends the program, and everything that it has started on this machine. Its data stay. If anything else does, it
// returns an error.
func (p *Part) Down() error {
	if p.role != "dev" { // which slipwayd down ends
		p.Kill()
	}
	if p.role == "server" {
		return nil
	}
	_, ended := p.take()
	out, err := exec.Command(filepath.Join(p.bin, "slipwayd"), "down", "--dir", p.Data,
		"--containerd", "own").CombinedOutput()
	if err != nil {
		return fmt.Errorf("down: %w\n%s", err, out)
	}
	if ended != nil {
		<-ended
	}
	left, err := Left(p.Data)
	if err == nil && left != "" {
		err = fmt.Errorf("%s has left on the machine:\n%s", p.name, left)
	}
	return err
}

// PowerOff takes the power of the host, and waits for the program.
func (p *Part) PowerOff() error {
	cmd, ended := p.take()
	err := p.Host.PowerOff()
	if err == nil && cmd != nil {
		<-ended
	}
	return err
}

// PowerOn gives the power back, and starts the program.
func (p *Part) PowerOn() error {
	if err := p.Host.PowerOn(); err != nil {
		return err
	}
	return p.Start()
}

// Join switches a spare host on, with an empty disk, and lets it join as a new machine.
func (p *Part) Join(token string) error {
	p.token = p.name + ".token"
	err := os.RemoveAll(p.Data)
	if err == nil {
		err = os.WriteFile(p.rack.File(p.token), []byte(token), 0o600)
	}
	if err != nil {
		return err
	}
	return p.PowerOn()
}

// Boot switches a spare host on, with an empty disk, and lets it join with the token of all nodes and with more flags.
// Before that, prepare runs in the network of the host.
func (p *Part) Boot(flags []string, prepare func() error) error {
	p.token, p.more = "", flags
	if err := os.RemoveAll(p.Data); err != nil {
		return err
	}
	if err := p.Host.PowerOn(); err != nil {
		return err
	}
	if err := p.Within(prepare); err != nil {
		return err
	}
	return p.Start()
}
