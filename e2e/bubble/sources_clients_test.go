package bubble

import (
	"fmt"
	"html"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/server"
)

// TestAllClientsReadASourceAlike deploys one source of each kind with each client, and compares the releases.
func TestAllClientsReadASourceAlike(t *testing.T) {
	need.Long(t)
	need.Program(t, "curl")
	for kind, files := range map[string]sourceFiles{
		"manifest": {"slipway.yml": "services: {web: {build: ., port: 3000}}\n"},
		"compose":  {"compose.yaml": "services: {web: {build: ., ports: ['80:3000']}}\n"},
		"derived":  {"Procfile": "web: serve\nworker: work\n", "docker-compose.yml": composeForDevelopment},
		"detected": {
			"package.json": `{"scripts": {"start": "node index.js"}, "dependencies": {"express": "4", "pg": "8"}}`,
			"index.js":     "require('express')().listen(process.env.PORT || 3000)\n",
		},
	} {
		if kind != "detected" {
			files["Dockerfile"] = plainDockerfile
		}
		t.Run(kind, func(t *testing.T) {
			inRealTime(t, func(r *rack, address string) {
				f := r.newForge()
				defer f.stop()
				commit := f.push(files.commit())
				r.must(r.CreateApp(r.ctx, "shop"))
				r.must(r.ConnectGit(r.ctx, "shop", api.GitSettings{Repository: "acme/shop"}, ""))
				r.uploadInConsole(address, "console", files)
				r.uploadWithCurl(address, "curl", files)
				r.deploySource("cli", files)
				f.becomes(commit, api.RunLive, "success")
				for _, app := range []api.AppName{"shop", "console", "curl"} {
					r.types("slipway apps wait " + string(app))
					if got, want := r.reading(app), r.reading("cli"); got != want {
						t.Errorf("%s has\n%s\nand the CLI's app has\n%s", app, got, want)
					}
				}
			})
		})
	}
}

// reading returns the live manifest of an app, and the notes of its build.
func (r *rack) reading(app api.AppName) string {
	b, err := r.Build(r.ctx, app, "")
	r.must(nil, err)
	return r.liveManifest(app) + strings.Join(b.Notes, "\n")
}

// uploadInConsole creates an app with the console's form. The page of its build must show the notes.
func (r *rack) uploadInConsole(address string, app api.AppName, files sourceFiles) {
	pass, err := r.SignIn(r.ctx)
	r.must(nil, err)
	cookie := "Cookie: __Host-slipway-" + address[strings.LastIndex(address, ":")+1:] + "=" + pass.Secret
	args := []string{"-H", cookie, address + "/console/new/upload"}
	hidden := regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)
	for _, field := range hidden.FindAllStringSubmatch(r.runCurl("", args...), -1) {
		args = append(args, "--form-string", field[1]+"="+field[2])
	}
	r.runCurl(tgz(files), append(args, "-F", "name="+string(app), "-F", "archive=@-;filename=source.tar.gz")...)
	build, err := r.Build(r.ctx, app, "")
	r.must(nil, err)
	page := r.runCurl("", "-H", cookie, fmt.Sprintf("%s/console/apps/%s/builds/%s", address, app, build.ID))
	for _, note := range build.Notes {
		r.mentions("the page of the build", html.UnescapeString(page), note)
	}
}

func (r *rack) uploadWithCurl(address, app string, files sourceFiles) {
	token := strings.TrimSpace(r.file(server.AdminTokenFile))
	r.runCurl(tgz(files), "--data-binary", "@-", "-H", "Authorization: Bearer "+token, address+"/v1/Deploy?app="+app)
}

func (r *rack) runCurl(input string, args ...string) string {
	r.t.Helper()
	curl := exec.CommandContext(r.ctx, "curl", append(args, "-sSk", "--noproxy", "*", "--fail-with-body")...)
	curl.Stdin = strings.NewReader(input)
	out, err := curl.CombinedOutput()
	if err != nil {
		r.t.Fatalf("curl: %v: %s", err, out)
	}
	return string(out)
}
