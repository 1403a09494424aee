package real

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"slipway/e2e/need"
	"slipway/e2e/rig"
	"slipway/server/calls"
)

const greeterManifest = `environment: [GREETING]
resources:
  database: {type: postgres, options: {version: 15}}
services:
  web:
    build: .
    port: 3000
    command: sh -c 'echo $GREETING | tee /tmp/index.html; exec httpd -f -p 3000 -h /tmp'
    init: true
    resources: [database]
    volumes: [/data]
    termination: {grace: 1}
    scale: {cpu: 10, memory: 16}
    hooks: {before-promote: "true"}
`

// httpUser calls the HTTP API of a rack, with programs that run in a directory.
type httpUser struct {
	*rig.Test
	url, token, dir string
}

func (u httpUser) run(command ...string) string {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(u.T.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env = u.dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + u.dir, "RACK=" + u.url,
		"SLIPWAY_TOKEN=" + u.token, "SLIPWAY_CA=" + u.File("trust.pem"), "NODE_EXTRA_CA_CERTS=" + u.File("trust.pem")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		u.T.Fatalf("%q: %v\n%s", command, err, out)
	}
	return string(out)
}

func (u httpUser) write(name, text string) {
	must(u.T, os.WriteFile(filepath.Join(u.dir, name), []byte(text), 0o644))
}

func (u httpUser) call(method, name, body string) (status int, answer []byte) {
	r, err := http.NewRequest(method, u.url+"/v1/"+name, strings.NewReader(body))
	must(u.T, err)
	r.Header.Set("Authorization", "Bearer "+u.token)
	got, err := rig.HTTP("127.0.0.1").Do(r)
	must(u.T, err)
	defer got.Body.Close()
	answer, err = io.ReadAll(got.Body)
	must(u.T, err)
	return got.StatusCode, answer
}

// TestTheHTTPAPI is called at a server that does not lead: by a generated client, and by the examples of the manual.
func TestTheHTTPAPI(t *testing.T) {
	need.Long(t)
	need.Program(t, "curl")
	need.Program(t, "python3")
	modules := need.Npm(t, "openapi-typescript@7.13.0", "openapi-fetch@0.17.0", "typescript@5.9.3", "@types/node@26",
		"@readme/openapi-parser@10.0.0")
	u := httpUser{Test: rig.Start(t, rig.Config{Place: rig.OnLoopback, Servers: 3, Nodes: 1}), dir: t.TempDir()}
	u.BaseImages("busybox", "postgres")
	u.token = newMember(u.Test, "program", "--role", "admin").token
	servers, err := u.Client.Servers(t.Context())
	must(t, err)
	for _, s := range servers {
		if !s.Leader {
			u.url = "https://" + s.Registry
		}
	}
	_, description := u.call(http.MethodGet, "openapi.json", "")
	u.write("openapi.json", string(description))
	u.write("slipway.yml", greeterManifest)
	u.write("Dockerfile", "FROM busybox\n")
	must(t, os.CopyFS(u.dir, os.DirFS("testdata/typescript")))
	must(t, os.Symlink(filepath.Join(modules, "node_modules"), filepath.Join(u.dir, "node_modules")))
	u.run("tar", "czf", "source.tgz", "Dockerfile", "slipway.yml")
	u.run("node", "validate.mjs")
	u.run("node_modules/.bin/openapi-typescript", "openapi.json", "-o", "slipway.d.ts")
	examples := u.examples()
	u.write("example.mts", examples["ts"])
	u.run("node_modules/.bin/tsc", "--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2022",
		"client.mts", "example.mts")

	const want = "logs: hello\nbackup: proved resource-database,web\nlogs: oops\nlogs: hello\nerror: 404 not_found\n"
	if out := u.run("node", "client.mjs", u.url, "source.tgz"); !strings.HasSuffix(out, want) {
		t.Errorf("the client says:\n%s", out)
	}
	if log := u.Must("events", "--last", "50", "-a", "shop"); !regexp.MustCompile(`program.*a typo`).MatchString(log) {
		t.Errorf("the audit log lacks who has rolled back, and why:\n%s", log)
	}
	u.Must("apps", "create", "blog")
	u.Must("env", "set", "GREETING=hello", "-a", "blog")
	for want, out := range map[string]string{
		`"app":"blog".*"urls":{"web":`: u.run("bash", "-ec", "mkdir blog; cd blog; tar xf ../source.tgz\n"+examples["sh"]),
		`^shop running\n$`:             u.run("node", "example.mjs"),
		`(?m)^web hello$`:              u.run("python3", "-c", examples["python"]),
	} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("an example of the manual does not print %s, but:\n%s", want, out)
		}
	}
	u.answersMatch(description)
}

// examples returns the code of the manual, by its language.
func (u httpUser) examples() map[string]string {
	page, err := os.ReadFile("../../docs/reference/http-api.md")
	must(u.T, err)
	all := map[string]string{}
	for _, block := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		all[block[1]] += block[2]
	}
	return all
}

// answersMatch holds the answers of the client, and those of all calls that only read, against the description. An
// answer may not have a field that the description lacks.
func (u httpUser) answersMatch(description []byte) {
	closed := bytes.ReplaceAll(description, []byte(`,"required":[`), []byte(`,"additionalProperties":false,"required":[`))
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(closed))
	must(u.T, err)
	compiler, matched := jsonschema.NewCompiler(), map[string]bool{}
	compiler.AssertFormat()
	must(u.T, compiler.AddResource("urn:api", document))
	check := func(path, kind string, answer []byte) {
		escape := strings.NewReplacer("/", "~1").Replace
		at := "urn:api#/paths/" + escape(path) + "/post/responses/200/content/" + escape(kind) + "/schema"
		if kind == "" {
			at = "urn:api#/components/schemas/Failed"
		}
		schema, err := compiler.Compile(at)
		value, unread := jsonschema.UnmarshalJSON(bytes.NewReader(answer))
		must(u.T, cmp.Or(err, unread))
		if err := schema.Validate(value); err != nil {
			u.T.Errorf("%s: %v", path, err)
		}
		matched[path] = matched[path] || kind != ""
	}
	kept, err := os.ReadFile(filepath.Join(u.dir, "answers.ndjson"))
	must(u.T, err)
	for line := range bytes.Lines(kept) {
		var one struct {
			Path, Type string
			Answer     json.RawMessage
		}
		must(u.T, json.Unmarshal(line, &one))
		check(one.Path, one.Type, one.Answer)
	}
	for _, c := range calls.All() {
		if c.Method().IsStreamingServer() || !regexp.MustCompile(`^(Get|List|Export|Plan|Capacity|Diff)`).MatchString(c.Name) {
			continue
		}
		body := ""
		if c.Method().Input().Fields().ByName("app") != nil {
			body = `{"app": "shop"}`
		}
		status, answer := u.call(http.MethodPost, c.Name, body)
		check("/v1/"+c.Name, map[int]string{http.StatusOK: "application/json"}[status], answer)
	}
	good := 0
	for _, is := range matched {
		if is {
			good++
		}
	}
	if u.T.Logf("%d calls have given an answer that matches", good); good < 50 {
		u.T.Errorf("too many calls have failed: %v", matched)
	}
}
