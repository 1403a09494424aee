package real

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/browser"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// installed starts a rack, and returns an app that it does not have yet.
func installed(t *testing.T, name, database string) app {
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess})
	r.BaseImages(database)
	r.Catalogues("testdata/catalogues")
	return app{Test: r, visitor: visit(r, name), name: name}
}

// installInBrowser installs the template with the name of an app. shown is a text of its files.
func (a app) installInBrowser(catalogue, shown string) {
	var link struct{ URL string }
	must(a.t, json.Unmarshal([]byte(a.Must("console", "--json")), &link))
	n := newcomer{b: browser.Open(a.t, link.URL)}
	n.forge = &forge{Test: a.Test}
	n.b.Go(link.URL)
	n.b.Click("Sign in")
	n.b.Await("Nodes")
	console, _, _ := strings.Cut(link.URL, "sign-in")
	n.b.Go(console + "new")
	n.b.Await("hundreds of other apps")
	n.b.Click("Template")
	n.see("templates", "A home for git repositories")
	n.b.Click(catalogue + "/" + a.name)
	n.see("template-"+a.name, shown)
	n.b.Pick("Check for new images")
	n.b.Submit()
	a.Await("the deployment", 3*time.Minute, func() (string, bool) {
		said, _ := a.Slipway("deployments", "-a", a.name)
		return said, strings.Contains(said, "succeeded")
	})
	if text := a.typed("releases", "manifest"); !strings.Contains(text, "updates: true") || !strings.Contains(text, "resources:") {
		a.t.Errorf("the app has no updates, or its database is no resource:\n%s", text)
	}
}

// update lets the rack try the newest images, and approves them.
func (a app) update() {
	a.t.Helper()
	a.t.Log(a.typed("propose", "update"))
	all, err := a.Proposals(a.t.Context(), api.AppName(a.name))
	must(a.t, err)
	p := all[0]
	if !strings.Contains(p.Trial.Result, "their pages load; the old images still work") {
		a.t.Fatalf("%+v", p.Trial)
	}
	a.t.Log(a.typed("proposals", "approve", string(p.ID)))
}

func TestWordPressFromATemplate(t *testing.T) {
	need.Long(t)
	t.Parallel()
	blog := installed(t, "wordpress", "mariadb")
	pushDebian(blog.Test)
	oldest, newest := versions(blog.Test, "wordpress")
	publishWordPress(blog.Test, oldest)
	blog.Must("apps", "delete", "apt", "--yes")
	blog.installInBrowser("one", "SERVICE_PASSWORD_WORDPRESS")
	installWordPress(blog)
	const title = "Möwen über dem Hafen"
	post, picture := writePost(blog, title, time.Now()), photo(t)
	uploaded := uploadMedia(blog, picture)

	const plugin = "var/lib/wordpress/wp-content/mu-plugins/migrate.php"
	blog.Retag("library/wordpress:6", "wordpress:6", map[string][]byte{plugin: []byte(
		`<?php global $wpdb; foreach ($wpdb->tables() as $table) $wpdb->query("DROP TABLE $table");`)})
	if said, code := blog.Slipway("propose", "update", "-a", blog.name); code == 0 || !strings.Contains(said, "copy of the data") {
		t.Fatalf("an update that drops tables ends with %d:\n%s", code, said)
	} else {
		t.Log(said)
	}
	blog.another().open(post).shows(title)

	publishWordPress(blog.Test, newest)
	blog.update()
	version, _, _ := strings.Cut(newest, "+")
	blog.another().open(post).shows(title).shows(`content="WordPress ` + version + `"`)
	blog.another().open(uploaded).shows(string(picture))
	blog.isWell()
}

// publishWordPress builds a version, and gives it the tag wordpress:6.
func publishWordPress(r *rig.Test, version string) {
	r.T.Helper()
	dir := r.T.TempDir()
	text, err := os.ReadFile("testdata/compose/wordpress/Dockerfile")
	must(r.T, err)
	text = fmt.Appendf(text, "LABEL built=%d\n", time.Now().Unix()) // Debian may have only one version
	must(r.T, os.WriteFile(dir+"/Dockerfile", text, 0o644))
	must(r.T, os.WriteFile(dir+"/slipway.yml", []byte("services: {web: {build: .}}"), 0o644))
	r.Slipway("apps", "create", "images") // or it is there
	r.Must("build", dir, "-a", "images", "--build-args", "WORDPRESS_VERSION="+version)
	builds, err := r.Builds(r.T.Context(), "images")
	must(r.T, err)
	image := builds[0].Images["web"]
	r.Retag(image.Repository+"@"+image.Digest, "wordpress:6")
}

func TestGiteaFromATemplate(t *testing.T) {
	need.Long(t)
	t.Parallel()
	forge := project{app: installed(t, "gitea", "postgres")}
	forge.visitor = visit(forge.Test, "gitea--server") // the default address of a service that is not named web
	pushGitea(forge.Test, "1", "1.25.4")
	forge.installInBrowser("two", "${password:24}")
	forge.awaitPage("/user/sign_up", "retype", time.Minute)
	if url := forge.typed("exec", "server", "--", "printenv", "GITEA__server__ROOT_URL"); !strings.HasPrefix(url, forge.site) {
		t.Errorf("the app is told the address %q", url)
	}
	signUp(forge.app)
	forge.open("/repo/create").submit("repo_name", fields{"repo_name": "harbour", "uid": "1"}).shows("git push")
	push(forge, "log.txt", []byte("Before the update"))

	pushGitea(forge.Test, "1", "1.25.5")
	forge.update()
	forge.open("/api/v1/version").shows("1.25.5")
	forge.awaitPage("/skipper/harbour/raw/branch/main/log.txt", "Before the update", 30*time.Second)
	forge.isWell()

	t.Log(forge.Must("templates", "install", "gitea", "-a", "second", "--yes"))
	if a, b := forge.typed("env", "get", "DB_PASSWORD"), forge.Must("env", "get", "DB_PASSWORD", "-a", "second"); a == b {
		t.Error("two apps have one password")
	}
}
