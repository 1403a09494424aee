package reader

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// TestQuickStart follows docs/start/quickstart.md, on a rack like that of make up.
func TestQuickStart(t *testing.T) {
	need.Rack(t)
	quickStart(rig.Start(t, rig.Config{Place: rig.InOneProcess}), "../..")
}

// quickStart follows the quick start in a copy of the sources.
func quickStart(rack *rig.Test, tree string) {
	rack.BaseImages("busybox")
	r := New(rack, tree)
	page, err := os.ReadFile(filepath.Join(tree, "docs/start/quickstart.md"))
	r.check(err)
	r.Follow(string(page))
}

// TestStartPages types the pages about a first app, and about apps from other platforms. e2e/proposals types those about
// frameworks, and e2e/rack the tutorial.
func TestStartPages(t *testing.T) {
	need.Long(t)
	startPages(rig.Start(t, rig.Config{Place: rig.InOneProcess}), "../..")
}

// TestPagesOfTheLastRelease types the start pages of the last release on a current rack, with the CLIs of both versions.
func TestPagesOfTheLastRelease(t *testing.T) {
	need.Long(t)
	release := programs.LastRelease()
	tree := release.Tree(t)
	for name, cli := range map[string]string{"released CLI": release.Programs(t), "current CLI": programs.Need(t)} {
		t.Run(name, func(t *testing.T) {
			rack := rig.Start(t, rig.Config{Place: rig.InOneProcess})
			rack.Tools = cli
			quickStart(rack, tree)
			startPages(rack, tree)
		})
	}
}

func startPages(rack *rig.Test, tree string) {
	rack.BaseImages("busybox")
	rack.DefaultDatabases()
	rack.Catalogues("testdata/catalogues")
	for page, follow := range map[string]func(*Reader, *Page){
		"first-app.md": firstApp, "compose.md": fromCompose, "heroku.md": fromHeroku,
		"nomad.md": fromNomad, "convox.md": fromConvox, "templates.md": fromATemplate,
	} {
		rack.T.Run(page, func(t *testing.T) {
			r := New(rack.On(t), t.TempDir())
			defer r.removeApps()
			follow(r, r.OpenIn(tree, page))
		})
	}
}

// removeApps frees the names for the next page.
func (r *Reader) removeApps() {
	apps, err := r.rack.Apps(r.t.Context())
	r.check(err)
	for _, app := range apps {
		r.rack.Must("apps", "remove", string(app.Name), "--yes")
	}
}

// has fails the test unless an output has all texts.
func (r *Reader) has(out string, texts ...string) {
	r.t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			r.t.Errorf("%q is not in:\n%s", text, out)
		}
	}
}

// visit requests the first URL in an output.
func (r *Reader) visit(out string) string {
	r.t.Helper()
	return r.Type("curl -k " + regexp.MustCompile(`https://\S+`).FindString(out))
}

const dockerfile = `FROM busybox
RUN mkdir /www && echo open >/www/index.html
EXPOSE 80
STOPSIGNAL SIGKILL
CMD ["httpd", "-f", "-p", "80", "-h", "/www"]
`

func firstApp(r *Reader, p *Page) {
	r.Write("shop/Dockerfile", dockerfile)
	r.has(r.visit(p.Through("slipway deploy")), "open")
	p.Through("env set")
	r.has(r.Type("slipway exec web -- sh -c 'env; touch /data/kept'"), "KEY=value", "DATABASE_URL=postgres://")
	r.Type(p.Mentioned("slipway rollback"))
	r.has(r.Type("slipway exec web -- sh -c 'echo key:$KEY.; ls /data'"), "key:.", "kept")

	builds, err := r.rack.Builds(r.t.Context(), "shop")
	r.check(err)
	image := builds[0].Images["web"]
	r.rack.Retag(image.Repository+"@"+image.Digest, "nginx:1.30")
	r.has(r.visit(p.Through("--image")), "open")

	r.has(r.Type(p.Mentioned("slipway console")), "https://")
	r.has(r.Type(p.Mentioned("slipway releases manifest")), "postgres", "/data")
	r.Type("git init -q && git config --global user.name Ann && git config --global user.email ann@example.com")
	r.has(p.Through("git commit"), "slipway.yml")
	r.Type("slipway deploy")
	r.has(r.Type("slipway exec web -- ls /data"), "kept")
}

func fromCompose(r *Reader, p *Page) {
	r.Type("mkdir photos && cd photos && git init -q")
	r.Write("compose.yaml", `services:
  proxy:
    image: busybox
    command: httpd -f -p 80
    stop_signal: SIGKILL
    ports: ["80:80"]
  web:
    image: busybox
    command: httpd -f -p 8000 -h /data
    stop_signal: SIGKILL
    healthcheck: {test: "true", interval: 1s}
    volumes: [./data:/data]
    depends_on: [db]
  db:
    image: postgres:15
    environment: {POSTGRES_PASSWORD: secret}
`)
	r.Write(".gitignore", "data\ndump.sql\n")
	r.Write("data/index.html", "my photos")
	r.Write("dump.sql", "CREATE TABLE albums AS SELECT 'holidays' AS name;\n")
	p.Through("slipway deploy")
	p.Through("resources import", Answer{"[y/N]", "y"})
	p.Through("restart")
	r.has(r.Type("echo 'SELECT * FROM albums' | slipway resources console db"), "holidays")

	r.Write("compose.override.yaml", p.Blocks("yaml")[0])
	r.Type("slipway deploy")
	r.Expect("curl -k https://photos.example", "my photos")
	r.Type(p.Mentioned("slipway init"))
	r.Type("slipway deploy")
	r.Expect("curl -k https://photos.example", "my photos")
}

// heroku stands in for the CLI of Heroku. Its dump is the file of that name in the home directory.
const heroku = `#!/bin/sh
case "$1 $2" in
"config -s") printf "DATABASE_URL='postgres://old'\nGREETING='hello there'\nREDIS_URL='rediss://old'\n" ;;
"config --json") echo '{"DATABASE_URL": "postgres://old", "GREETING": "hello there", "REDIS_URL": "rediss://old"}' ;;
pg:backups:download*) cp ~/latest.dump . ;;
esac
`

// withPsql is the Dockerfile of an app that migrates its database.
const withPsql = `FROM postgres:15
COPY --from=busybox /bin/busybox /busybox
COPY migrate.sql /
RUN mkdir /www && echo open >/www/index.html
EXPOSE 80
STOPSIGNAL SIGKILL
ENTRYPOINT []
`

func fromHeroku(r *Reader, p *Page) {
	need.Program(r.t, "jq")
	r.Write("~/bin/heroku", heroku)
	r.Write("old/slipway.yml", "resources: {database: {type: postgres}}\nservices: {web: {build: ., port: 80}}\n")
	r.Write("old/Dockerfile", dockerfile)
	r.Type("slipway deploy old -a old")
	r.Type(`echo "CREATE TABLE orders AS SELECT 'a kettle' AS item" | slipway resources console database -a old`)
	r.Type("slipway exec resource-database -a old -- sh -c 'pg_dump -Fc -U $POSTGRES_USER $POSTGRES_DB' </dev/null >~/latest.dump")

	r.Type("mkdir shop && cd shop")
	r.Write("Dockerfile", withPsql)
	r.Write("migrate.sql", "CREATE TABLE IF NOT EXISTS orders (item text);\n")
	r.Write("Procfile", "release: psql $DATABASE_URL -v ON_ERROR_STOP=1 -f /migrate.sql\nweb: /busybox httpd -f -p $PORT -h /www\n")
	r.Write("app.json", `{"addons": ["heroku-postgresql", "heroku-redis"]}`)
	r.Type(p.Mentioned("slipway init"))
	deployed := p.Through("slipway deploy")
	r.has(deployed, "before-promote of web")
	r.has(r.visit(deployed), "open")
	r.has(r.Type("slipway resources export database | cat"), "CREATE TABLE public.orders")
	p.Through("resources import", Answer{"[y/N]", "y"})

	r.Type(p.Mentioned("slipway env set NAME=VALUE --promote"))
	r.Type(p.Mentioned("slipway scale web=3"))
	r.has(r.Type(strings.Replace(p.Mentioned("slipway run web -- COMMAND"), "COMMAND", "env", 1)),
		"GREETING=hello there", "NAME=VALUE", "REDIS_URL=redis://")
	r.has(r.Type(p.Mentioned("slipway resources console database"),
		Answer{"=# ", `SELECT * FROM orders \g | cat`}, Answer{"(1 row)", `\q`}), "a kettle")
	r.Type(p.Mentioned("slipway rollback"))
}

func fromNomad(r *Reader, p *Page) {
	job, err := os.ReadFile("../../cmd/slipway/nomad/testdata/web.nomad.hcl")
	r.check(err)
	r.rack.Retag("library/busybox:latest", "busybox:1")
	r.Type("mkdir shop && cd shop")
	r.Write("shop.nomad.hcl", string(job))
	r.Write("prod.hcl", `token = "s3cret"`)
	p.Through("slipway deploy")
	r.Expect("curl -kL https://shop.example", "Hello, web|s3cret|...")
	r.has(r.Type(p.Mentioned("slipway ps")), "running")
	r.Type(p.Mentioned("slipway why"))
	r.Type(p.Mentioned("slipway rack what-if deploy"))
}

// convox stands in for the CLI of Convox, whose own requests e2e/rack replays. Slipway exports the same kind of file.
const convox = "#!/bin/sh\nexec slipway apps export old -f shop.tgz\n"

func fromConvox(r *Reader, p *Page) {
	r.has(p.Through("rack access"), "RACK_URL=https://jwt:")
	p.Skip("convox deploy")

	r.Write("~/bin/convox", convox)
	r.Write("old/convox.yml", "environment: [GREETING=]\nservices: {web: {build: ., port: 80}}\n")
	r.Write("old/Dockerfile", dockerfile)
	r.Type("slipway deploy old -a old")
	r.Type("slipway env set GREETING=exported --promote -a old")
	p.Through("convox apps export")
	r.Type(`tar xzf shop.tgz && sed -i 's/"old"/"shop"/' app.json && tar czf shop.tgz app.json env build.tgz`)
	p.Through("--dry-run")
	r.has(r.visit(p.Through("import convox", Answer{"[y/N]", "y"})), "open")
	r.has(p.Through("slipway ps services"), "https://shop.")
	r.has(r.Type("slipway exec web -a shop -- env"), "GREETING=exported")
}

func fromATemplate(r *Reader, p *Page) {
	publish := func(page string) {
		r.rack.Retag("library/busybox:latest", "wordpress:6", map[string][]byte{"www/index.html": []byte(page)})
	}
	publish("<h1>The old blog</h1>")
	r.has(p.Through("templates search"), "wordpress")
	installed := p.Through("templates install", Answer{"[y/N]", "y"})
	r.has(r.visit(installed), "The old blog")
	r.has(r.Type(p.Mentioned("slipway env -a blog")), "SERVICE_PASSWORD_ADMIN=")

	publish("<h1>The new blog</h1>")
	r.Type(p.Mentioned("slipway pipeline propose update") + " -a blog")
	proposals, err := r.rack.Proposals(r.t.Context(), api.AppName("blog"))
	r.check(err)
	r.has(p.Through("slipway pipeline proposals"), string(proposals[0].ID))
	p.Instead("PABCDEFGHIJ", string(proposals[0].ID))
	p.Through("approve")
	r.has(r.visit(installed), "The new blog")
}
