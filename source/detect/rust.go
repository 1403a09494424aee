package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/upstream"
)

const rustPort = 8080

// rust is a program in Rust.
type rust struct {
	*detector

	root, crate *setting // the Cargo.toml of the whole source, and that of the program
	dir         string
}

// rustServers are crates that answer requests.
var rustServers = strings.Fields("axum actix-web rocket warp poem salvo tide hyper tiny_http ntex rouille")

func openRust(l *detector) (stack, error) {
	if l.has("cargo-generate.toml") && matches(`\{[{%]`, l.read("Cargo.toml")) {
		return nil, api.Errorf(api.CodeInvalid,
			"Cargo.toml is a template; make a project of it with cargo generate, and run slipway init there")
	}
	root, err := l.parse("Cargo.toml")
	if err != nil {
		return nil, err
	}
	r := &rust{detector: l, root: root}
	var dirs, servers []string
	for _, pattern := range append([]string{"."}, root.texts("workspace", "members")...) {
		for _, file := range l.glob(path.Join(pattern, "Cargo.toml")) {
			r.dir, r.crate = path.Dir(file), l.loosely(file)
			if r.binary() != "" && !slices.Contains(dirs, r.dir) {
				dirs = append(dirs, r.dir)
				if slices.ContainsFunc(rustServers, r.uses) {
					servers = append(servers, r.dir)
				}
			}
		}
	}
	if len(dirs) == 0 {
		return nil, l.notKnown("Cargo.toml has no program, only a library")
	}
	if l.Program == "" && len(servers) > 0 {
		dirs = servers
	}
	if r.dir, err = l.choose(dirs); err != nil {
		return nil, err
	}
	r.crate = l.loosely(path.Join(r.dir, "Cargo.toml"))
	for _, name := range []string{"leptos", "dioxus", "yew", "tauri", "shuttle-runtime", "loco-rs", "lambda_http"} {
		if r.uses(name) {
			return nil, l.notKnown("slipway init does not know how %s builds and starts an app", name)
		}
	}
	return r, nil
}

func (r *rust) uses(name string) bool { return r.crate.at("dependencies", name) != nil }

// binary returns the name of the program of the crate; "" if it has none.
func (r *rust) binary() string {
	name := when(r.has(path.Join(r.dir, "src/main.rs")), r.crate.peek("package", "name"))
	for _, b := range r.crate.all("bin") {
		if name == "" || b.peek("path") == "src/main.rs" {
			name = b.peek("name")
		}
	}
	other := r.which(path.Join(r.dir, "src/bin/*server*.rs"), path.Join(r.dir, "src/bin/*.rs"))
	return cmp.Or(r.crate.peek("package", "default-run"), name,
		when(other != "", strings.TrimSuffix(path.Base(other), ".rs")))
}

// feature reports whether the program has a crate of a name, or such a feature of one for databases.
func (r *rust) feature(name string) bool {
	for _, crate := range strings.Fields("sqlx diesel diesel-async sea-orm rocket_db_pools rocket_sync_db_pools") {
		features := append(r.crate.texts("dependencies", crate, "features"),
			r.root.texts("workspace", "dependencies", crate, "features")...)
		if slices.ContainsFunc(features, func(f string) bool { return strings.HasSuffix(f, name) }) {
			return true
		}
	}
	return r.uses(name)
}

const rustDrivers = "postgres postgres tokio-postgres deadpool-postgres\nmysql mysql mysql_async\nsqlite sqlite rusqlite\n" +
	"mongodb mongodb wither\nredis redis deadpool-redis fred"

func (r *rust) needs() {
	r.readSettings(".rs")
	r.databases(drivers(rustDrivers, "Cargo.toml", r.feature))
	r.web.Listens = true
}

func (r *rust) image() error {
	version, from := find(`(?m)^(?:channel\s*=\s*")?(1\.\d+)`, r.code("rust-toolchain.toml", "rust-toolchain")),
		"rust-toolchain.toml"
	if r.which("rust-toolchain*") == "" {
		from, version = r.managedVersion("rust")
		version = find(`^(1\.\d+)`, version)
	}
	if version == "" || older(version, "1.70") { // rustup fetches another
		version, from = upstream.Rust, "Cargo.toml"
	}
	tool, migrations := r.migrateWithTool(path.Join(r.dir, "Cargo.toml"))
	tag, debian := cmp.Or(when(tool != "", upstream.Rust), version), r.usual.Debian
	if tag != upstream.Rust && older(tag, upstream.RustAfterOldDebian) {
		debian = upstream.OldDebian
	}
	name := r.binary()
	r.decide("Rust "+version, from)
	r.decide("the program "+name, path.Join(r.dir, "Cargo.toml"))
	r.ignore = append(r.ignore, "target")
	packages, checks := r.checkQueries()
	diesel := r.uses("diesel")
	r.Dockerfile = fmt.Sprintf(`FROM rust:%s-%[10]s AS build
WORKDIR /src
%[9]sCOPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    %[2]scargo build --release %s--bin %s && mkdir -p /out && cp target/release/%[4]s /out

FROM debian:%[10]s-slim
%[5]sWORKDIR /app
COPY --from=build /out target/release
%s%sENV PATH=/app/target/release:$PATH%s
USER 1000
CMD ["%[4]s"]
`, tag, r.updateTime(version)+checks, when(r.dir != ".", "--package "+r.crate.peek("package", "name")+" "), name,
		apt("ca-certificates libssl3", when(diesel && r.databaseIs("postgres"), "libpq5"),
			when(diesel && r.databaseIs("mysql"), "libmariadb3"), when(r.sqlite, "libsqlite3-0")),
		r.filesToRead(".rs")+migrations+
			when((r.uses("dotenv") || r.uses("dotenvy")) && len(r.dotenv) == 0, "RUN touch .env\n")+
			r.emptySQLite()+writable,
		r.ownVolumes("1000"), when(r.uses("rocket"), fmt.Sprint(" ROCKET_ADDRESS=0.0.0.0 ROCKET_PORT=", rustPort)),
		packages+tool, debian)
	if !slices.ContainsFunc(rustServers, r.uses) && !r.mentions(`TcpListener|HttpServer|::serve\(`, ".rs") {
		r.check("no file starts a server, so web has no port: set one in slipway.yml, if it answers requests")
		return nil
	}
	r.serve(r, rustPort)
	return nil
}

// emptySQLite returns the step that makes the file of the database, which sqlx does not do unasked.
func (r *rust) emptySQLite() string {
	const file = dataDir + "/app.db"
	return when(strings.Contains(r.env["DATABASE_URL"].value, file), "RUN mkdir -p "+dataDir+" && touch "+file+"\n")
}

// updateTime returns the start of the command that builds, for a lock file from before Rust 1.80. Nearly all servers
// have the crate time, and its versions of that age no longer compile.
func (r *rust) updateTime(version string) string {
	locked := find(`name = "time"\nversion = "(0\.3\.\d+)"`, r.read("Cargo.lock"))
	if version != upstream.Rust || !older(locked, "0.3.35") || r.which("rust-toolchain*") != "" {
		return ""
	}
	r.decide("a newer crate time", "Cargo.lock has "+locked)
	return "cargo update --package time@" + locked + " && "
}

// checkQueries returns what sqlx needs to check its queries in the build: the answers in the source, or else a database
// with the tables. It returns a step, and the start of the command that builds.
func (r *rust) checkQueries() (step, start string) {
	file, _ := r.search(`\bquery(?:_as|_scalar|_file)?!\(`, ".rs")
	dir := r.which("migrations", path.Join(r.dir, "migrations"))
	switch {
	case !r.uses("sqlx"):
		return "", ""
	case file == "" || r.which(".sqlx", "sqlx-data.json", path.Join(r.dir, ".sqlx")) != "":
	case r.databaseIs("postgres") && dir != "":
		r.decide("an empty Postgres in the build", file+" checks its queries")
		return apt("postgresql"), "service postgresql start && su postgres -c 'createuser -s root' && createdb app && \\\n" +
			"    for f in $(ls " + dir + "/*.sql | grep -v down.sql); do psql -q app -f $f; done && \\\n" +
			"    DATABASE_URL='postgres://root@localhost/app?host=/var/run/postgresql' "
	case r.sqlite && r.database() == nil && dir != "":
		r.decide("an empty SQLite in the build", file+" checks its queries")
		return apt("sqlite3"), "for f in $(ls " + dir + "/*.sql | grep -v down.sql); do sqlite3 /tmp/app.db < $f; done && " +
			"\\\n    DATABASE_URL=sqlite:/tmp/app.db "
	default:
		r.check("%s checks its queries against a database, and the build has none: run cargo sqlx prepare before you deploy",
			file)
	}
	return "", "SQLX_OFFLINE=true "
}

func (r *rust) port() (int, string) {
	if r.uses("rocket") && r.own == nil {
		return rustPort, "ROCKET_PORT in the Dockerfile"
	}
	const address = `"(?:0\.0\.0\.0|127\.0\.0\.1|localhost|\[::\])(?::|",\s*)(\d{2,5})\b|\[\d+, 0, 0, \d\],\s*(\d{2,5})\b`
	if port, from := r.sourcePort(address, ".rs"); port != 0 {
		return port, from
	}
	return r.variablePort(rustPort)
}
