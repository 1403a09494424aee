// Package reader follows pages of the manual as a person does: it types their commands on a terminal, and compares what
// they print with the page. Its own tests follow the start pages that need no framework.
package reader

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/rig"
)

// Reader has a shell in which slipway is logged in. There, curl and slipway connect to the router of the rack, whatever
// the host is. Programs in ~/bin are found first.
type Reader struct {
	Dir string // of the shell

	rack *rig.Test
	t    *testing.T
	home string
	env  []string
	code int // of the last command
}

// New returns a reader whose shell is in a directory.
func New(rack *rig.Test, dir string) *Reader {
	home := rack.T.TempDir()
	r := &Reader{Dir: dir, rack: rack, t: rack.T, home: home}
	r.env = append(rack.CLI(r.t.Context()).Env, "TERM=xterm", "SHELL=/bin/sh", "HOME="+home, "CURL_HOME="+home,
		"HTTPS_PROXY="+proxyTo(r.t, rack.HTTPS), "NO_PROXY="+api.RackHost,
		"PATH="+home+"/bin:"+rack.Tools+":"+os.Getenv("PATH"))
	r.Write("~/.curlrc", fmt.Sprintf("silent\nshow-error\nnoproxy = *\nconnect-to = \"::127.0.0.1:%d\"\n", rack.HTTPS))
	return r
}

// Write writes a file that may be executed. Its name is relative to the shell's directory, or begins with ~/.
func (r *Reader) Write(name, text string) {
	r.t.Helper()
	file := filepath.Join(r.Dir, name)
	if below, ok := strings.CutPrefix(name, "~/"); ok {
		file = filepath.Join(r.home, below)
	}
	r.check(os.MkdirAll(filepath.Dir(file), 0o755))
	r.check(os.WriteFile(file, []byte(text), 0o755))
}

// Answer is a line that the reader types when a command has printed a prompt.
type Answer struct{ Prompt, Line string }

// Type types a line, which has to succeed, and returns what the terminal shows.
func (r *Reader) Type(line string, answers ...Answer) string {
	r.t.Helper()
	out := r.shell(line, answers)
	if r.code != 0 {
		r.t.Fatalf("%s: exit code %d", line, r.code)
	}
	return out
}

// commandMax limits a command. Builds get what other tests leave of the processors.
const commandMax = 30 * time.Minute

// shell runs a line on a terminal, with the directory and the exit code that the line before has left.
func (r *Reader) shell(line string, answers []Answer) string {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), commandMax)
	defer cancel()
	pwd := filepath.Join(r.home, ".pwd")
	script := fmt.Sprintf("(exit %d)\n%s\ncode=$?; pwd >%s; exit $code", r.code, line, pwd)
	cmd := exec.CommandContext(ctx, "script", "--quiet", "--return", "--command", script, os.DevNull)
	keys, err := cmd.StdinPipe() // the input does not end
	r.check(err)
	screen := &terminal{keys: keys, answers: answers}
	cmd.Dir, cmd.Env, cmd.WaitDelay = r.Dir, r.env, time.Second
	cmd.Stdout, cmd.Stderr = screen, screen
	began := time.Now()
	failure := cmd.Run()
	out := onScreen(screen.text)
	r.t.Logf("%.1f s\n$ %s\n%s", time.Since(began).Seconds(), line, out)
	dir, err := os.ReadFile(pwd)
	if err != nil || cmd.ProcessState == nil {
		r.t.Fatalf("%s: %v, %v", line, failure, err)
	}
	if len(screen.answers) > 0 {
		r.t.Errorf("%s has not asked %q", line, screen.answers[0].Prompt)
	}
	r.Dir, r.code = strings.TrimSpace(string(dir)), cmd.ProcessState.ExitCode()
	return out
}

// terminal keeps what a command prints, and answers its prompts in their order.
type terminal struct {
	text     string
	answered int // the length of the text at the last answer
	answers  []Answer
	keys     io.Writer
}

// whereIsTheCursor is a question of line editors. They wait for the answer.
const whereIsTheCursor = "\x1b[6n"

func (t *terminal) Write(b []byte) (n int, err error) {
	seen := strings.Count(t.text, whereIsTheCursor)
	t.text += string(b)
	for range strings.Count(t.text, whereIsTheCursor) - seen {
		_, _ = io.WriteString(t.keys, "\x1b[1;1R") // the command may have ended
	}
	if len(t.answers) > 0 && strings.Contains(t.text[t.answered:], t.answers[0].Prompt) {
		_, err = io.WriteString(t.keys, t.answers[0].Line+"\r")
		t.answers, t.answered = t.answers[1:], len(t.text)
	}
	return len(b), err
}

func (r *Reader) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// proxyTo returns the URL of a proxy that connects to a port of this machine, whatever the host is.
func proxyTo(t *testing.T, port int) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		router, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer router.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(client, router)
		io.Copy(router, client)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}
