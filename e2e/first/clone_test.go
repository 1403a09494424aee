package first

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/hosts"
	"slipway/e2e/need"
)

// clone has the files that make up needs besides the Go code. Its directory "path" comes first in PATH.
type clone struct {
	t    *testing.T
	dir  string
	env  []string
	host *hosts.Host // where commands run; nil for this machine
}

func newClone(t *testing.T) *clone {
	t.Helper()
	need.Program(t, "make", "jq")
	dir, err := os.MkdirTemp("", "slw") // other users cannot enter t.TempDir
	c := &clone{t: t, dir: dir, env: []string{"HOME=" + dir + "/root", "PATH=" + dir + "/path", "VERSION=dev"}}
	c.check(err)
	t.Cleanup(func() { c.check(os.RemoveAll(dir)) })
	c.check(errors.Join(os.Chmod(dir, 0o755), os.Mkdir(dir+"/path", 0o755), os.Mkdir(dir+"/root", 0o700)))
	for _, name := range []string{"scripts", "examples/hello"} {
		c.check(os.CopyFS(filepath.Join(dir, name), os.DirFS("../../"+name)))
	}
	for _, name := range []string{"Makefile", "go.mod"} {
		text, err := os.ReadFile("../../" + name)
		c.check(err)
		c.write(name, string(text))
	}
	return c
}

func (c *clone) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// write replaces a file, and never follows a link to a real program.
func (c *clone) write(name, text string) {
	c.t.Helper()
	file := filepath.Join(c.dir, name)
	c.check(errors.Join(os.RemoveAll(file), os.MkdirAll(filepath.Dir(file), 0o755)))
	c.check(os.WriteFile(file, []byte(text), 0o755))
}

func (c *clone) standIn(program, script string) {
	c.t.Helper()
	c.write("path/"+program, "#!/bin/sh\n"+script+"\n")
}

func (c *clone) run(line string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), "/bin/sh", "-c", line)
	output := cmd.CombinedOutput
	if c.host != nil {
		inside := c.host.Command(c.t.Context(), "/bin/sh", "-c", line)
		cmd, output = inside.Cmd, inside.CombinedOutput
	}
	cmd.Dir, cmd.Env = c.dir, c.env
	out, err := output()
	return string(out), err
}

// expect runs a command line, which must end so and print all these texts. It logs what a user would see.
func (c *clone) expect(success bool, line string, texts []string) string {
	c.t.Helper()
	began := time.Now()
	out, err := c.run(line)
	c.t.Logf("$ %s  # %.1f s\n%s", line, time.Since(began).Seconds(), out)
	if (err == nil) != success {
		c.t.Fatalf("the command ended with: %v", err)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			c.t.Errorf("the output lacks %q", text)
		}
	}
	return out
}

func (c *clone) succeeds(line string, texts ...string) string {
	c.t.Helper()
	return c.expect(true, line, texts)
}

// fails also checks that the explanation fits on a screen.
func (c *clone) fails(line string, texts ...string) string {
	c.t.Helper()
	out := c.expect(false, line, texts)
	if strings.Count(out, "\n") > 20 || strings.Contains(out, "hello answers") {
		c.t.Error("the output is too long, or claims success")
	}
	return out
}

// refuses is fails for a problem that must be found before compiling.
func (c *clone) refuses(line string, texts ...string) {
	c.t.Helper()
	if strings.Contains(c.fails(line, texts...), "Compiling") {
		c.t.Error("the problem was found only after the compiler had started")
	}
}

// offlineApt stands in for apt-get on a machine without a network.
const offlineApt = `for i in $(seq 200); do
	echo "Ign:$i http://mirror.example bookworm/main p$i"
	echo "E: Failed to fetch http://mirror.example/p$i.deb  Temporary failure resolving 'mirror.example'"
done; exit 100`
