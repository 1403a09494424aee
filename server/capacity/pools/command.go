package pools

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"slipway/api"
)

// ProgramsDefault is where operators put the programs that create machines.
const ProgramsDefault = "/etc/slipway/pools"

// outputMax is how much of the output of a failed program an error shows, in bytes.
const outputMax = 500

// Program is a program of the operator. It is called with one argument: add, remove or list. Everything else is in its
// environment, because other users of the server can read the arguments.
type Program struct{ Path string }

// OpenProgram returns a program if it may be run: if it is in dir, and only its owner can change it. Callers with an
// admin token choose among the programs there, and must not be able to run anything else on the server.
func OpenProgram(dir, path string) (Program, error) {
	below, err := filepath.Rel(dir, path)
	if dir == "" || err != nil || !filepath.IsLocal(below) {
		return Program{}, api.Errorf(api.CodeInvalid,
			"the program %s is not in %s; put it there on all servers, or set their flag --pool-programs", path, dir)
	}
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return Program{}, api.Errorf(api.CodeInvalid, "the program %s is not on this server; put it into %s on all servers",
			path, dir)
	}
	switch info, err := os.Stat(real); {
	case err != nil || !info.Mode().IsRegular() || info.Mode()&0o111 == 0:
		return Program{}, api.Errorf(api.CodeInvalid, "%s is no program on this server; make it executable", path)
	case info.Mode()&0o022 != 0:
		return Program{}, api.Errorf(api.CodeInvalid,
			"users other than its owner can change the program %s; run: chmod go-w %s", path, real)
	}
	return Program{Path: path}, nil
}

// Add implements Provider.
func (p Program) Add(ctx context.Context, m Machine) error {
	_, err := p.run(ctx, "add", m)
	return err
}

// Remove implements Provider.
func (p Program) Remove(ctx context.Context, m Machine) error {
	_, err := p.run(ctx, "remove", m)
	return err
}

// List implements Provider.
func (p Program) List(ctx context.Context, pool api.PoolName) ([]api.NodeID, error) {
	out, err := p.run(ctx, "list", Machine{Pool: pool})
	if err != nil {
		return nil, err
	}
	return ids(strings.Fields(string(out)))
}

// run runs the program, and returns its standard output. When ctx ends, it and all that it has started are killed.
func (p Program) run(ctx context.Context, verb string, m Machine) ([]byte, error) {
	cmd := exec.CommandContext(ctx, p.Path, verb)
	cmd.Env = append(os.Environ(), "SLIPWAY_POOL="+string(m.Pool), "SLIPWAY_MACHINE="+string(m.ID),
		"SLIPWAY_JOIN_TOKEN="+m.Token, "SLIPWAY_SERVERS="+strings.Join(m.Servers, ","))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, problem, err := capture(cmd)
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%s %s did not end in time", p.Path, verb)
	}
	if err != nil {
		text := problem
		if len(bytes.TrimSpace(text)) == 0 {
			text = out
		}
		said := strings.ToValidUTF8(string(bytes.TrimSpace(text[max(0, len(text)-outputMax):])), "")
		if m.Token != "" {
			said = strings.ReplaceAll(said, m.Token, "(token)")
		}
		return nil, fmt.Errorf("%s %s: %w: %s", p.Path, verb, err, said)
	}
	return out, nil
}

// captureMax limits what is read of each output of a program, in bytes.
const captureMax = 4 << 20

// capture runs a command until it exits, and returns what it has written by then. It writes to files and not to pipes:
// what it starts in the background would keep a pipe open, and die when that is closed.
func capture(cmd *exec.Cmd) (out, problem []byte, err error) {
	var files [2]*os.File
	for i := range files {
		if files[i], err = os.CreateTemp("", "slipway-pool-"); err != nil {
			return nil, nil, err
		}
		defer files[i].Close()
		if err = os.Remove(files[i].Name()); err != nil {
			return nil, nil, err
		}
	}
	cmd.Stdout, cmd.Stderr = files[0], files[1]
	ended := cmd.Run()
	out, first := io.ReadAll(io.NewSectionReader(files[0], 0, captureMax))
	problem, second := io.ReadAll(io.NewSectionReader(files[1], 0, captureMax))
	return out, problem, cmp.Or(ended, first, second)
}
