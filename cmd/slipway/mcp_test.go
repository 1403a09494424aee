package main

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/raftstore/state"
)

// becomeJob makes a token that of a CI job which may deploy.
func (c *cli) becomeJob(id string) {
	old, _ := c.store.View().Token(id)
	token := *old
	token.Role, token.Job = api.RoleDeployer, &api.Job{Host: api.JobGitHub}
	res, err := c.store.Propose(c.t.Context(), state.Entry{At: time.Now(), Command: state.PutToken{Token: token}})
	if err != nil || res.Err != nil {
		c.t.Fatal(err, res.Err)
	}
}

// TestAnAgentOnlyProposes: even with the token of a deployer, nothing changes until somebody else approves.
func TestAnAgentOnlyProposes(t *testing.T) {
	c := newCLI(t)
	c.must("deploy", c.app("hello", "web"))
	in, toServer := io.Pipe()
	fromServer, out := io.Pipe()
	code := make(chan int, 1)
	go func() { code <- run(t.Context(), []string{"mcp", "-r", "scoped"}, in, out, io.Discard, c.env) }()
	session, err := sdk.NewClient(&sdk.Implementation{Name: "test"}, nil).
		Connect(t.Context(), &sdk.IOTransport{Reader: fromServer, Writer: toServer}, nil)
	if err != nil {
		t.Fatal(err)
	}
	call := func(tool, arguments string, fails bool, want string) string {
		t.Helper()
		r, err := session.CallTool(t.Context(), &sdk.CallToolParams{Name: tool, Arguments: json.RawMessage(arguments)})
		if err != nil {
			t.Fatalf("%s: %v", tool, err)
		}
		text := r.Content[0].(*sdk.TextContent).Text
		if r.IsError != fails || !strings.Contains(text, want) {
			t.Errorf("%s %s: error %t, %s", tool, arguments, r.IsError, text)
		}
		return text
	}
	call("status", `{"app":"hello"}`, false, `"status":"running"`)
	call("why", `{"app":"hello"}`, false, `"causes"`)
	call("logs", `{"app":"hello"}`, false, `[`)
	call("logs", `{"app":"hello","lines":1000000}`, true, "not within")
	call("metrics", `{"query":"1+1"}`, false, `"series"`)
	call("why", `{"app":"other"}`, true, "does not reach")
	call("propose", `{"app":"hello","kind":"delete","reason":"x"}`, true, "no kind of proposal")
	var p api.Proposal
	if err := json.Unmarshal([]byte(call("propose", `{"app":"hello","kind":"scale","service":"web","count":3,"reason":"load"}`,
		false, `"what_if"`)), &p); err != nil {
		t.Fatal(err)
	}
	if r := c.run("proposals", "approve", string(p.ID), "-a", "hello", "-r", "scoped"); r.code != 5 {
		t.Errorf("its own approval: %+v", r)
	}
	c.becomeJob("viewer")
	if r := c.run("proposals", "approve", string(p.ID), "-a", "hello", "-r", "viewer"); !strings.Contains(r.err, "CI job") {
		t.Errorf("the approval of a CI job: %+v", r)
	}
	call("status", `{"app":"hello"}`, false, `"count":1`)
	c.must("proposals", "approve", string(p.ID), "-a", "hello")
	call("status", `{"app":"hello"}`, false, `"count":3`)
	if session.Close(); <-code != 0 {
		t.Error("the server has failed at the end of its input")
	}
}

// TestTheTypeScriptClient runs the program under a client that shares no code with it.
func TestTheTypeScriptClient(t *testing.T) {
	need.Long(t)
	sdk := need.Npm(t, "@modelcontextprotocol/sdk@1.32.3")
	c := newCLI(t)
	c.must("deploy", c.app("hello", "web"))
	if err := programs.Build(c.dir, "slipway/cmd/slipway"); err != nil {
		t.Fatal(err)
	}
	node := exec.CommandContext(t.Context(), "node", "--input-type=module", "-e", `
import {Client} from "@modelcontextprotocol/sdk/client/index.js"
import {StdioClientTransport} from "@modelcontextprotocol/sdk/client/stdio.js"
const c = new Client({name: "test", version: "1"})
await c.connect(new StdioClientTransport({command: process.env.PROGRAM, args: ["mcp"], env: process.env}))
console.log((await c.listTools()).tools.map(t => t.name).sort().join(" "))
const r = await c.callTool({name: "propose", arguments: {app: "hello", kind: "variables", set: {A: "b"}, reason: "x"}})
console.log(JSON.parse(r.content[0].text).status)
await c.close()`)
	node.Dir, node.Env, node.Stderr = sdk, append(c.env, "PROGRAM="+filepath.Join(c.dir, "slipway")), os.Stderr
	const want = "logs metrics proposal proposals propose releases status why\nwaiting\n"
	if out, err := node.Output(); err != nil || string(out) != want {
		t.Errorf("%s%v", out, err)
	}
}
