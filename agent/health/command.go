package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"

	"slipway/api"
	"slipway/internal/engines/engine"
	"slipway/runtime"
)

// Container is what checks by command need.
type Container struct {
	// Commands are those of the manifest.
	Commands map[api.Moment][]string
	// Written has the paths that contain values of variables, as the manifest writes them.
	Written map[string]string
	// Image is the check of the image, if the service asks for it.
	Image runtime.HealthCheck
	// Greeting replaces the usual greeting of a database. It is nil for most processes.
	Greeting *engine.Greeting
	// Exec runs a command in the container.
	Exec func(context.Context, runtime.ExecSpec) (exitCode int, err error)
}

const (
	// imageDefault is Docker's interval and timeout for an image that has none.
	imageDefault = 30 * time.Second
	// engineMax is how much longer than its command a probe may take, for the engine to start and end it.
	engineMax = time.Minute
	// outputMax and outputLines limit what is kept of the output of a command.
	outputMax   = 400
	outputLines = 3
)

// errNoVerdict means that a command did not run, for a reason that says nothing about the process.
var errNoVerdict = errors.New("the engine did not run the command")

// withImage returns a service in which the check of its image, if there is one, is a check by command.
func withImage(spec *api.ServiceSpec, image runtime.HealthCheck) *api.ServiceSpec {
	if !spec.Health.Image || len(image.Args) == 0 {
		return spec
	}
	s := *spec
	h := &s.Health
	h.Command, h.Retries = true, cmp.Or(h.Retries, min(image.Retries, 1000))
	h.Grace = cmp.Or(h.Overrides.Grace, image.StartPeriod)
	h.Interval = cmp.Or(h.Overrides.Interval, min(image.Interval, 24*time.Hour), imageDefault)
	h.Timeout = cmp.Or(h.Overrides.Timeout, min(image.Timeout, 24*time.Hour), imageDefault)
	return &s
}

// healthCheck returns the health check by command.
func (c Container) healthCheck(h *api.Health) *check {
	if h.Image {
		return c.check(KindHealth, api.TargetImage, c.Image.Args, h.Timeout)
	}
	return c.check(KindHealth, api.TargetCommand, c.Commands[api.MomentHealth], h.Timeout)
}

// check returns a check that passes if a command exits with 0.
func (c Container) check(kind, target string, command []string, timeout time.Duration) *check {
	timeout = max(timeout, time.Second)
	do := func(ctx context.Context) (int, error) {
		var said tail
		code, err := c.Exec(ctx, runtime.ExecSpec{Args: command, Limit: timeout,
			Streams: runtime.Streams{Stdout: &said, Stderr: &said}})
		switch problem := api.CodeOf(err); {
		case errors.Is(err, runtime.ErrLimit):
			return 0, said.after(fmt.Sprintf("had not ended after %s and was killed", timeout))
		case err != nil && (ctx.Err() != nil || problem == api.CodeUnavailable || problem == api.CodeConflict ||
			problem == api.CodeNotFound):
			return 0, errNoVerdict // the engine restarts, or the container is frozen or has ended
		case err == nil && code != 0:
			return 0, said.after(fmt.Sprintf("exited with code %d", code))
		}
		return 0, err
	}
	return &check{kind: kind, target: target, timeout: timeout + engineMax, do: do}
}

// tail keeps the end of what is written to it.
type tail struct {
	mu   sync.Mutex
	text []byte
}

// Write implements io.Writer.
func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, b[max(0, len(b)-outputMax):]...)
	t.text = t.text[max(0, len(t.text)-outputMax):]
	return len(b), nil
}

// after returns an error of one line: what happened, and the last lines of the output.
func (t *tail) after(what string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	var lines []string
	isBreak := func(r rune) bool { return r == '\n' || r == '\r' }
	isGap := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	for line := range strings.FieldsFuncSeq(strings.ToValidUTF8(string(t.text), ""), isBreak) {
		if words := strings.FieldsFunc(line, isGap); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	if len(lines) == 0 {
		return errors.New(what)
	}
	return fmt.Errorf("%s: %s", what, strings.Join(lines[max(0, len(lines)-outputLines):], " | "))
}
