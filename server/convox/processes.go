package convox

import (
	"context"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/manifest"
	"slipway/server/convox/shapes"
)

const (
	// commandMax limits a command, in bytes.
	commandMax = 64 << 10
	// runMax is the longest timeout for a one-off that the rack allows. In Convox, one-offs have no timeout.
	runMax = 7 * 24 * time.Hour
)

// terminal are the headers with the size of the client's terminal.
var terminal = []param{
	{name: "Height", in: inHeader, kind: kindNumber, most: 65_535, doc: "rows of the terminal"},
	{name: "Width", in: inHeader, kind: kindNumber, most: 65_535, doc: "columns of the terminal"},
}

func processRoutes() []route {
	command := param{name: "Command", in: inHeader, required: true, most: commandMax, doc: "the command, as one line"}
	return []route{
		{
			method: "GET", path: "/apps/{app}/processes", summary: "List processes", right: rightRead,
			calls: []string{"ListProcesses"},
			params: []param{
				{name: "service", in: inQuery, most: nameMax, doc: "only of this service"},
				{name: "release", in: inQuery, most: nameMax, doc: "only of this release"},
			},
			answer: []shapes.Process{}, serve: listProcesses,
		},
		{
			method: "GET", path: "/apps/{app}/processes/{pid}", summary: "Describe a process", right: rightRead,
			calls:  []string{"GetProcess", "GetRelease"},
			answer: shapes.Process{}, serve: func(c *call) error {
				if test, ok := parseStandIn(c.text("pid")); ok {
					return c.json(c.describeStandIn(test))
				}
				p, err := c.rack.Process(c, c.app(), c.process())
				return c.json(shapes.ProcessOf(p), err)
			},
		},
		{
			method: "DELETE", path: "/apps/{app}/processes/{pid}", summary: "Stop a process; a copy of a service is replaced",
			right: rightDeploy,
			calls: []string{"StopProcess", "GetRelease"}, serve: func(c *call) error {
				if test, ok := parseStandIn(c.text("pid")); ok { // the test has stopped its own processes
					_, err := c.describeStandIn(test)
					return c.ok(err)
				}
				return c.stopCopies("ps stop", func(ctx context.Context) error {
					return c.rack.StopProcess(ctx, c.app(), c.process())
				})
			},
		},
		{
			method: "POST", path: "/apps/{app}/services/{service}/processes",
			summary: "Run a command in a new process of a service", right: rightDeploy,
			calls: []string{"Run", "GetRelease"}, params: slices.Concat([]param{
				command,
				{name: "Release", in: inHeader, most: nameMax, doc: "ID of the release; the active one by default"},
				{name: "Cpu", in: inHeader, kind: kindNumber, least: 1, most: 1_000_000,
					doc: "1000 is one core; what the service asks for by default"},
				{name: "Memory", in: inHeader, kind: kindNumber, least: 1, most: 64 << 20,
					doc: "MB; what the service asks for by default"},
				{name: "Memory-Limit", in: inHeader, kind: kindNumber, least: 1, most: 64 << 20,
					doc: "MB; the process reserves all of it"},
				{name: "Use-Service-Volume", in: inHeader, kind: kindBool,
					doc: "ignored: the process always has the volumes of its service"},
			}, terminal, unsupportedRunParams()),
			answer: shapes.Process{}, serve: runProcess,
		},
		{
			method: socketMethod, path: "/apps/{app}/processes/{pid}/exec",
			summary: "Run a command in a running process, or in one of a service", right: rightDeploy,
			calls: []string{"Session", "GetProcess", "GetRelease", "GetEnv", "ListResources", "Run", "StopProcess"},
			params: append([]param{
				command,
				{name: "Tty", in: inHeader, kind: kindBool, doc: "give the command a terminal; true by default"},
				{name: "Entrypoint", in: inHeader, kind: kindBool, doc: "run the command through the entrypoint of the image"},
				{name: "Disable-Stdin", in: inHeader, kind: kindBool, doc: "give the command no input"},
			}, terminal...),
			answer: exitStatus, serve: execute,
		},
		{
			method: socketMethod, path: "/apps/{app}/processes/{pid}/logs", summary: "Follow the log of a process",
			right: rightRead, calls: []string{"Session"}, params: logParams, serve: appLogs,
		},
		{
			method: socketMethod, path: "/apps/{app}/services/{service}/logs", summary: "Follow the log of a service",
			right: rightRead, calls: []string{"Session"}, params: logParams, serve: appLogs,
		},
		{
			method: socketMethod, path: "/apps/{app}/logs", summary: "Follow the log of an app", right: rightRead,
			calls: []string{"Session", "Events", "GetRelease"}, params: logParams, serve: appLogs,
		},
	}
}

// unsupportedRunParams returns the unsupported headers of a run, which would override settings of its service.
func unsupportedRunParams() (out []param) {
	const why = "you can set the command, CPU and memory of a run; the rest comes from the service"
	for _, name := range []string{"Cpu-Limit", "Environment", "Gpu", "Gpu-Vendor", "Image", "Node-Labels", "Volumes"} {
		out = append(out, param{name: name, in: inHeader, unsupported: true, doc: why})
	}
	for _, name := range []string{"Privileged", "System-Critical"} {
		out = append(out, param{name: name, in: inHeader, kind: kindBool, unsupported: true, doc: why})
	}
	return out
}

func listProcesses(c *call) error {
	list, err := c.rack.Processes(c, client.ProcessFilter{
		App: c.app(), Service: c.service(), Release: api.ReleaseID(c.text("release")),
	})
	return c.json(shapes.ConvertAll(list, shapes.ProcessOf), err)
}

// words splits the command in the request into words.
func (c *call) words() ([]string, error) {
	words, ok := manifest.Words(c.text("Command"))
	if !ok {
		return nil, api.Errorf(api.CodeInvalid, "header Command: it has an open quote, or a backslash at its end")
	}
	return words, nil
}

func (c *call) size() client.Size {
	return client.Size{Rows: uint16(c.number("Height", 0)), Cols: uint16(c.number("Width", 0))}
}

// runProcess starts a detached one-off. Clients then execute a command in it.
func runProcess(c *call) error {
	words, err := c.words()
	if err != nil {
		return err
	}
	memory, err := c.memory()
	if err != nil {
		return err
	}
	if test, ok, err := c.announcedTest(words); ok || err != nil {
		return c.json(test.process(c.app()), err)
	}
	p, err := c.rack.Run(c, c.app(), client.Run{
		Service: c.service(), Command: words, Release: c.text("Release"), Detach: true, Timeout: runMax,
		CPU: api.MilliCPU(c.number("Cpu", 0)), Memory: memory,
	})
	return c.json(shapes.ProcessOf(p), err)
}

// memory returns the memory of a one-off, which is both its reservation and its limit; 0 means that of the service.
func (c *call) memory() (api.Bytes, error) {
	request := c.number("Memory", 0)
	limit := c.number("Memory-Limit", request)
	if limit < request {
		return 0, api.Errorf(api.CodeInvalid, "the memory limit of %d MB is below the %d MB to reserve; "+
			"raise --memory-limit, or lower --memory", limit, request)
	}
	return api.Bytes(limit) * api.MiB, nil
}

// execute runs a command and sends its exit status at the end of the stream. Only the node reports an exit status: if
// the session breaks, there is none, and the client must not read it as 0.
func execute(c *call) error {
	words, err := c.words()
	if err != nil {
		return err
	}
	if tests, err := c.requestedTest(words); err != nil {
		return err
	} else if tests != nil {
		return c.runTest(tests)
	}
	e := client.Exec{
		Process: c.process(), Service: api.ServiceName(c.text("pid")), Command: words,
		Entrypoint: c.flag("Entrypoint", false), TTY: c.flag("Tty", true), Size: c.size(),
	}
	streams := client.Streams{In: c.input, Out: c.socket, Err: c.socket}
	if c.flag("Disable-Stdin", false) {
		streams.In = nil
	}
	code, err := c.rack.Exec(c, c.app(), e, streams)
	if err != nil {
		return err
	}
	if code != 0 {
		c.sendHint()
	}
	c.socket.exit(code)
	return nil
}

// sendHint tells the user why a command in a one-off may have failed, if the rack knows a likely cause.
func (c *call) sendHint() {
	p, err := c.rack.Process(c, c.app(), c.process())
	if err == nil && p.Kind == api.KindRun && p.Hint != "" { // after an error, the exit code has to be enough
		fmt.Fprintf(c.socket, "hint: %s\r\n", p.Hint)
	}
}
