// Package programs runs the programs that an operator has put on the servers: those that create the machines of pools,
// and those that read secret stores.
package programs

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

// outputMax is how much of the output of a failed program an error shows, in bytes.
const outputMax = 500

// Check returns an error unless a program is in dir, and only its owner can change it. Users choose among the programs
// there, and must not be able to run anything else on the server. flag is the one that sets dir.
func Check(dir, path, flag string) error {
	if dir == "" {
		return api.Errorf(api.CodeInvalid,
			"this server has no directory for programs such as %s; run slipwayd server with %s", path, flag)
	}
	below, err := filepath.Rel(dir, path)
	if err != nil || !filepath.IsLocal(below) {
		return api.Errorf(api.CodeInvalid,
			"the program %s is not in %s; put it there on all servers, or set their flag %s", path, dir, flag)
	}
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "the program %s is not on this server; put it into %s on all servers",
			path, dir)
	}
	switch info, err := os.Stat(real); {
	case err != nil || !info.Mode().IsRegular() || info.Mode()&0o111 == 0:
		return api.Errorf(api.CodeInvalid, "%s is no program on this server; make it executable", path)
	case info.Mode()&0o022 != 0:
		return api.Errorf(api.CodeInvalid,
			"users other than its owner can change the program %s; run: chmod go-w %s", path, real)
	}
	return nil
}

// Call is one run of a program.
type Call struct {
	Path      string
	Args, Env []string
	// Secret is left out of errors. With Private, so is all of standard output.
	Secret  string
	Private bool
}

// Run runs a program, and returns its standard output. When ctx ends, it and all that it has started are killed.
func Run(ctx context.Context, c Call) ([]byte, error) {
	cmd := exec.CommandContext(ctx, c.Path, c.Args...)
	cmd.Env = append(os.Environ(), c.Env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, problem, err := capture(cmd)
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%s %s did not end in time", c.Path, c.Args[0])
	}
	if err == nil {
		return out, nil
	}
	if len(bytes.TrimSpace(problem)) == 0 && !c.Private {
		problem = out
	}
	said := strings.ToValidUTF8(string(bytes.TrimSpace(problem[max(0, len(problem)-outputMax):])), "")
	if c.Secret != "" {
		said = strings.ReplaceAll(said, c.Secret, "(token)")
	}
	return nil, fmt.Errorf("%s %s: %w: %s", c.Path, c.Args[0], err, said)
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
