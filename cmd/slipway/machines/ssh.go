package machines

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
)

// Host is a destination of ssh, such as root@192.0.2.1.
type Host string

// hostForm matches destinations. None can pass for an option of ssh, or mean something to a shell.
var hostForm = pattern.New(
	`^(ssh://(\w[\w.-]*@)?(\w[\w.-]*|\[[0-9a-fA-F:]+\])(:\d+)?|(\w[\w.-]*@)?(\w[\w.-]*|[0-9a-fA-F]*(:[0-9a-fA-F]*){2,}))$`)

// hostMax is the length of the longest destination. It has to fit into a label.
const hostMax = 200

func parseHost(text string) (Host, error) {
	if len(text) > hostMax || !hostForm.MatchString(text) {
		return "", shell.Usage("%.80q is not a host for ssh; write USER@HOST, or ssh://USER@HOST:PORT", text)
	}
	return Host(text), nil
}

// The exit codes that do not come from a script.
const (
	exitSudo = 77
	exitSSH  = 255
)

// asRoot runs the script in $0 as root. The script gets the addresses of the connection, which sudo would drop.
const asRoot = `sudo=; [ "$(id -u)" = 0 ] || { sudo="sudo -n"; LC_ALL=C $sudo true || exit 77; }; ` +
	`$sudo sh -c "$0" sh "$SSH_CONNECTION" || exit 1`

// ssh runs scripts on hosts. It is safe for concurrent use.
type ssh struct {
	program string
	config  string   // the file for -F; "" for the user's own
	options []string // further ones
	env     []string
	sockets string // directory; "" if connections are not shared

	mu     sync.Mutex
	routes map[Host]route
}

// route is what the user's configuration says about a host.
type route struct {
	hostname string
	asks     bool // ssh would ask whether to accept a new key
}

func newSSH(config string, env []string) (*ssh, error) {
	program, err := exec.LookPath("ssh")
	if err != nil {
		return nil, fmt.Errorf("%w; install the client of OpenSSH", err)
	}
	s := &ssh{program: program, config: config, env: env, routes: map[Host]route{}}
	if runtime.GOOS != "windows" {
		// Not in TMPDIR, which on macOS is too long for the path of a socket.
		s.sockets, _ = os.MkdirTemp("/tmp", "slipway") // without it, each script has its own connection
	}
	return s, nil
}

// close ends the shared connections.
func (s *ssh) close() {
	if s.sockets == "" {
		return
	}
	for host := range s.routes {
		_ = s.command(context.Background(), "-O", "exit", "--", string(host)).Run() // fails if there is none
	}
	_ = os.RemoveAll(s.sockets) // nothing depends on it
}

func (s *ssh) command(ctx context.Context, args ...string) *exec.Cmd {
	var first []string
	if s.config != "" {
		first = []string{"-F", s.config}
	}
	if s.sockets != "" {
		first = append(first, "-o", "ControlMaster=auto", "-o", "ControlPersist=30", "-o", "ControlPath="+s.sockets+"/%C")
	}
	cmd := exec.CommandContext(ctx, s.program, slices.Concat(first, s.options, args)...)
	cmd.Env, cmd.WaitDelay = s.env, time.Second // a shared connection may keep the pipes open
	return cmd
}

func (s *ssh) route(ctx context.Context, host Host) (route, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, known := s.routes[host]
	if known {
		return r, nil
	}
	var stderr bytes.Buffer
	cmd := s.command(ctx, "-T", "-G", "--", string(host))
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("%s: ssh cannot read its configuration: %s", host,
			cmp.Or(lastLine(stderr.String()), err.Error()))
	}
	for line := range strings.Lines(string(out)) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), " "); key {
		case "hostname":
			r.hostname = value
		case "stricthostkeychecking":
			r.asks = value == "ask"
		}
	}
	s.routes[host] = r
	return r, nil
}

// run runs a script as root, and returns its answer. It asks the user nothing.
func (s *ssh) run(ctx context.Context, host Host, what script, stdin io.Reader) (answer, error) {
	r, err := s.route(ctx, host)
	if err != nil {
		return nil, err
	}
	args := []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=20", "-o", "ServerAliveInterval=5",
		"-o", "ServerAliveCountMax=6", "-o", "RemoteCommand=none", "-o", "ClearAllForwardings=yes", "-o", "ForwardAgent=no"}
	if r.asks {
		args = append(args, "-o", "StrictHostKeyChecking=accept-new")
	}
	var stdout, stderr bytes.Buffer
	cmd := s.command(ctx, append(args, "--", string(host), "sh -c "+quote(asRoot)+" "+quote(what.String()))...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, &stdout, &stderr
	err = cmd.Run()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, explain(host, r.hostname, what.name, exit.ExitCode(), s.proxySaid(r.hostname)+stderr.String())
	}
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return nil, fmt.Errorf("%s: %s: %w", host, what.name, err)
	}
	return parseAnswer(stdout.String()), nil
}

var (
	silence = pattern.New(`(?m)^(ssh: connect to host|Connection timed out during banner).*$`)
	fromAWS = pattern.New(`(?m)^(An error occurred|SessionManagerPlugin is not found|Unable to locate credentials).*$`)
	forget  = pattern.New(`ssh-keygen -f .*`)
)

// explain turns a failure of ssh or of a script into an error with the host, the cause and the next step. Its code is
// unavailable if the same may work later.
func explain(host Host, hostname, step string, code int, stderr string) error {
	stderr = strings.ReplaceAll(stderr, "\r", "")
	said := cmp.Or(lastLine(stderr), "ssh ended without a message")
	switch has := func(text string) bool { return strings.Contains(stderr, text) }; {
	case code == exitSudo: // sudo and sudo-rs word their reasons differently, so one message covers them all
		return api.Errorf(api.CodeDenied, "%s: the user is not root, and cannot use sudo without a password (%s); connect "+
			"as root, or add this line with visudo: USER ALL=(ALL) NOPASSWD: ALL", host, said)
	case code != exitSSH && code >= 0:
		return fmt.Errorf("%s: step %q failed; fix the cause, and run the command again:\n%s", host, step,
			strings.TrimRight(stderr, "\n"))
	case fromAWS.MatchString(stderr):
		return api.Errorf(api.CodeUnavailable, "%s: AWS opens no session (%s); check your rights, see docs/rack/install-aws.md", host,
			fromAWS.FindString(stderr))
	case has("HOST IDENTIFICATION HAS CHANGED"):
		return api.Errorf(api.CodeDenied, "%s: its host key has changed, so it may be another machine; only if you have "+
			"reinstalled it, forget the old key: %s", host, cmp.Or(forget.FindString(stderr), "ssh-keygen -R "+hostname))
	case has("Host key verification failed"):
		return api.Errorf(api.CodeDenied, "%s: your configuration of ssh accepts no new host key; check and accept it: ssh %s",
			host, host)
	case has("Permission denied") || has("Too many authentication failures"):
		return api.Errorf(api.CodeDenied, "%s: it accepts none of your keys (%s); load your key with ssh-add, or install it: "+
			"ssh-copy-id %s", host, said, host)
	case has("Could not resolve hostname"):
		return api.Errorf(api.CodeUnavailable, "%s: its name is not known (%s); check the name, or use its address", host, said)
	case silence.MatchString(stderr):
		return api.Errorf(api.CodeUnavailable, "%s does not answer (%s); check that it is on, and that this works: ssh %s",
			host, silence.FindString(stderr), host)
	}
	return api.Errorf(api.CodeUnavailable, "%s: the connection broke in step %q (%s); run the command again to continue",
		host, step, said)
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// quote makes one word for a shell of any text.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// answer has the lines "@key value" of a script. Other lines may come from the login, and do not count.
type answer map[string][]string

func parseAnswer(out string) answer {
	a := answer{}
	for line := range strings.Lines(out) {
		if rest, ok := strings.CutPrefix(line, "@"); ok {
			key, value, _ := strings.Cut(strings.TrimSpace(rest), " ")
			a[key] = append(a[key], value)
		}
	}
	return a
}

func (a answer) text(key string) string { return strings.Join(a[key], "\n") }
