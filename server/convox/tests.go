package convox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/manifest"
	"slipway/server/convox/shapes"
	"slipway/source/apptest"
	"slipway/source/edit"
)

// `convox test` starts a one-off that sleeps, and executes the service's test command in it. That process would have
// the app's databases and volumes. So the rack runs the command as `slipway builds test` does instead.

// testPoll is how often a test asks whether its process has started.
const testPoll = 200 * time.Millisecond

// standIn takes the place of the one-off that `convox test` asks for. It exists only as an ID.
type standIn struct {
	service api.ServiceName
	release api.ReleaseID
}

// standInMark separates the two parts of an ID. The R begins the release, and no name of a service has one.
const standInMark = "-test-R"

func parseStandIn(id string) (standIn, bool) {
	service, release, ok := strings.Cut(id, standInMark)
	return standIn{api.ServiceName(service), api.ReleaseID("R" + release)}, ok
}

func (s standIn) process(app api.AppName) shapes.Process {
	p := shapes.ProcessOf(api.ProcessInfo{
		App: app, Service: s.service, Release: s.release, Status: api.StateRunning.String(), Created: time.Now(),
	})
	p.ID = string(s.service) + standInMark + strings.TrimPrefix(string(s.release), "R")
	return p
}

// describeStandIn returns a stand-in as a process, if the caller may see its release.
func (c *call) describeStandIn(s standIn) (shapes.Process, error) {
	_, err := c.rack.Release(c, c.app(), string(s.release))
	return s.process(c.app()), err
}

// announcedTest reports whether a request for a one-off comes from `convox test`.
func (c *call) announcedTest(command []string) (s standIn, ok bool, err error) {
	s = standIn{c.service(), api.ReleaseID(c.text("Release"))}
	if len(command) != 2 || command[0] != "sleep" || !c.conn.readManifest(s.release) {
		return s, false, nil
	}
	ok, err = c.hasTest(s)
	return s, ok, err
}

func (c *call) hasTest(s standIn) (bool, error) {
	r, err := c.rack.Release(c, c.app(), string(s.release))
	return edit.Has(r.Manifest, "services", string(s.service), "test"), err
}

// requestedTest returns the test that a request to execute a command stands for; nil if it is any other command.
func (c *call) requestedTest(command []string) (*apptest.Tests, error) {
	s, announced := parseStandIn(c.text("pid"))
	if !announced {
		p, err := c.rack.Process(c, c.app(), c.process())
		if api.CodeOf(err) == api.CodeNotFound || err == nil && (p.Kind != api.KindRun || p.Variables) {
			return nil, nil // the ID may name a service
		}
		if err != nil {
			return nil, err
		}
		s = standIn{p.Service, p.Release}
		if has, err := c.hasTest(s); !has || err != nil {
			return nil, err
		}
	}
	var out io.Writer = c.socket
	if c.flag("Tty", true) {
		out = rawTerminal{out}
	}
	tests := &apptest.Tests{
		Rack: c.rack, App: c.app(), Release: string(s.release), Only: s.service, Mode: api.TestIsolated,
		Timeout: runMax, Terminal: testTerminal{c, out}, Out: out, Err: out,
	}
	line, err := tests.Command(c)
	switch words, _ := manifest.Words(line); {
	case err != nil:
		return nil, err
	case slices.Equal(words, command):
		return tests, nil
	case announced:
		return nil, api.Errorf(api.CodeInvalid, "process %s can run only the test command of service %s; "+
			"to run another command, use: convox run", c.text("pid"), s.service)
	}
	return nil, nil
}

// runTest runs a test, and sends its exit status.
func (c *call) runTest(tests *apptest.Tests) error {
	_, err := tests.Run(c)
	switch failure, failed := errors.AsType[*apptest.Failure](err); {
	case failed:
		tests.Terminal.Say("%s", failure)
		c.socket.exit(failure.Code)
	case api.CodeOf(err) == api.CodeConflict:
		return fmt.Errorf("%w; for those options, use: slipway builds test -a %s", err, c.app())
	case err != nil:
		return err
	default:
		c.socket.exit(0)
	}
	return nil
}

// testTerminal is the apptest.Terminal of a Convox client.
type testTerminal struct {
	c   *call
	out io.Writer
}

// Say implements apptest.Terminal.
func (t testTerminal) Say(format string, args ...any) { fmt.Fprintf(t.out, format+"\n", args...) }

// Step implements apptest.Terminal.
func (t testTerminal) Step(what string, do func() (string, error)) error {
	t.Say("%s", what)
	_, err := do()
	return err
}

// AwaitNode implements apptest.Terminal.
func (t testTerminal) AwaitNode(ctx context.Context, p api.ProcessInfo) error {
	return t.AwaitProcess(ctx, p.ID, func() (bool, error) {
		now, err := t.c.rack.Process(ctx, t.c.app(), p.ID)
		if err == nil && now.Node == "" && !now.Ended.IsZero() {
			return true, api.Errorf(api.CodeUnavailable, "process %s will not run: %s", p.ID, now.Message)
		}
		return err == nil && now.Status != api.StatePending.String(), err
	})
}

// AwaitProcess implements apptest.Terminal.
func (testTerminal) AwaitProcess(ctx context.Context, _ api.ProcessID, look func() (bool, error)) error {
	return client.Wait{Every: testPoll}.Until(ctx, look)
}

// rawTerminal writes lines to a terminal in raw mode, where a line feed does not return the cursor.
type rawTerminal struct{ io.Writer }

// Write implements io.Writer.
func (t rawTerminal) Write(p []byte) (int, error) {
	if _, err := t.Writer.Write(bytes.ReplaceAll(p, []byte("\n"), []byte("\r\n"))); err != nil {
		return 0, err
	}
	return len(p), nil
}
