package detect

import (
	"cmp"
	"fmt"
	"strings"
)

const elixirPort = 4000

// elixir is an app in Elixir, mostly with Phoenix.
type elixir struct {
	*detector

	app, mix string
}

func openElixir(l *detector) (stack, error) {
	e := &elixir{detector: l, mix: l.code("mix.exs")}
	e.app = cmp.Or(find(`releases:\s*\[\s*(\w+):`, e.mix), find(`\bapp:\s*:(\w+)|@app :(\w+)`, e.mix))
	switch {
	case strings.Contains(e.mix, "apps_path:"):
		return nil, l.notKnown("slipway init does not know which app of an umbrella project (mix.exs) serves")
	case e.app == "" || !strings.Contains(e.mix, "mod:"):
		return nil, l.notKnown("mix.exs has no application that starts (mod:), only a library")
	case e.uses("phoenix") && !l.has("config/runtime.exs") && l.own == nil:
		return nil, l.notKnown("this app of Phoenix has no config/runtime.exs, so it reads its secrets when it is built")
	}
	return e, nil
}

func (e *elixir) uses(name string) bool { return strings.Contains(e.mix, "{:"+name+",") }

const elixirDrivers = "postgres postgrex ash_postgres\nmysql myxql\nsqlite ecto_sqlite3 ash_sqlite\n" +
	"redis redix phoenix_pubsub_redis"

func (e *elixir) needs() {
	e.closed = e.own == nil // a release has no mix
	e.readSettings(".exs", ".ex")
	for _, name := range strings.Fields("ECTO_IPV6 POOL_SIZE DNS_CLUSTER_QUERY MIX_TEST_PARTITION") {
		delete(e.detector.uses, name)
	}
	e.packageVariables("mix.exs", e.uses)
	e.databases(drivers(elixirDrivers, "mix.exs", e.uses))
	e.checkIPv6()
	e.web.Listens = !e.mentions(`(?m)^\s*scope "/",.* do\n(?:.*\n)*?\s*(?:get|live)[ (]"/",`, ".ex")
	if e.uses("phoenix") {
		e.decide("Phoenix", "mix.exs")
		e.set("PHX_SERVER", "true", "Phoenix")
		e.set("PHX_HOST", ownHost, "Phoenix")
		e.generate("SECRET_KEY_BASE", 64, "Phoenix")
		e.checkHost()
	}
	switch {
	case e.database() == nil && !e.sqlite || !e.has("priv/repo/migrations"):
	case matches(`\S`, e.code("rel/overlays/bin/migrate")): // not only comments
		e.migrate("sh bin/migrate", "rel/overlays/bin/migrate")
	case e.own == nil:
		e.migrate(fmt.Sprintf("%s eval 'Application.load(:%[1]s); for repo <- Application.fetch_env!(:%[1]s, :ecto_repos), do: "+
			"{:ok, _, _} = Ecto.Migrator.with_repo(repo, &Ecto.Migrator.run(&1, :up, all: true))'", e.app),
			"priv/repo/migrations")
	case e.has("rel/overlays/bin/migrate"):
		e.check("rel/overlays/bin/migrate has no command, so the database gets no tables unless the image makes them")
	}
}

// checkHost warns of a fixed host: Phoenix refuses the sockets of pages from any other.
func (e *elixir) checkHost() {
	for _, name := range e.glob("config/runtime.exs", "config/prod.exs") {
		settings := e.code(name)
		if matches(`check_origin: (?:false|:conn)|\burl: \[[^\]"]*host: \w`, settings) {
			return
		}
		if host := find(`\burl: \[[^\]]*host: "([^"]*\.\w+)"`, settings); host != "" {
			e.doubt(`%s has the host %s, so pages elsewhere get no sockets: use System.get_env("PHX_HOST")`, name, host)
			return
		}
	}
}

// flySettings is the file with which the generator of Fly.io names the node, and makes Ecto use only IPv6.
const flySettings = "rel/env.sh.eex"

// checkIPv6 undoes that in our image, and warns of it in the app's own.
func (e *elixir) checkIPv6() {
	const name = "ECTO_IPV6"
	delete(e.env, name)
	if e.own == nil {
		return
	}
	var files []string
	if e.own.env[name] != "" && e.database() != nil {
		files = append(files, e.own.file)
	}
	if matches(`export `+name+`=`, e.code(flySettings)) && e.database() != nil {
		files = append(files, flySettings)
	}
	if len(files) > 0 {
		e.check("processes have no IPv6, so the app will not reach its database: remove %s from %s", name,
			strings.Join(files, " and "))
	}
	if len(files) > 0 || strings.Contains(e.code(flySettings), "FLY_") {
		e.lacks = "settings for another network than that of Fly.io"
	}
}

// image runs the release in the slim image of the same version, which has the libraries that it was linked with.
func (e *elixir) image() error {
	from, version := e.pinnedVersion("elixir")
	if version == "" {
		from, version = "Dockerfile", find(`ELIXIR_VERSION=(\S+)|hexpm/elixir:(\d\S+)`, e.code("Dockerfile"))
		version = when(!older(version, "1.15"), version) // Debian no longer serves the packages of older images
	}
	if version = find(`^(1\.\d+)`, version); version == "" {
		version, from = e.usual.Elixir, "mix.exs"
		if era, by := e.era(); older(era.Elixir, version) { // its packages do not compile with newer ones
			version, from = era.Elixir, by
		}
		if asked := find(`elixir:\s*"\D*(1\.\d+)`, e.mix); older(version, asked) ||
			matches(`elixir:\s*"~> 1\.\d+\.\d`, e.mix) {
			version = asked
		}
	}
	e.decide("Elixir "+version, from)
	e.ignore = append(e.ignore, "_build", "deps", "assets/node_modules")
	steps := "COPY . .\n"
	if matches(`\{:\w+,`, e.mix) {
		steps = "RUN mix local.hex --force && mix local.rebar --force\nCOPY . .\n" +
			"RUN mix deps.get --only prod\n"
	}
	if matches(`FLY_|ECTO_IPV6`, e.code(flySettings)) {
		e.decide("no "+flySettings+" in the image", "it is for the network of Fly.io")
		steps += "RUN rm " + flySettings + "\n"
	}
	if assets := (packageJSON{e.loosely("assets/package.json"), "assets"}); assets.at("dependencies") != nil {
		node := apt("npm") // a live app that has Debian's Node keeps it
		if !strings.Contains(e.LiveDockerfile, node) {
			node = copyNode(e.nodeVersion(assets))
		}
		steps = node + steps + "RUN npm install --prefix assets\n"
	}
	e.Dockerfile = fmt.Sprintf(`FROM elixir:%s AS build
WORKDIR /src
ENV MIX_ENV=prod
%sRUN mix compile && %smix release --path /out && chmod -R a+rX /out

FROM elixir:%[1]s-slim
%[4]sWORKDIR /app
COPY --from=build /out .
%sENV PATH=/app/bin:$PATH RELEASE_TMP=/tmp
USER 1000
CMD ["%s", "start"]
`, version, steps, when(strings.Contains(e.mix, `"assets.deploy"`), "mix assets.deploy && "), apt("ca-certificates"),
		e.filesToRead(".ex")+e.ownVolumes("1000"), e.app)
	e.serve(e, elixirPort)
	return nil
}

func (e *elixir) port() (int, string) {
	if port, from := e.variablePort(elixirPort); port != 0 {
		return port, from
	}
	return e.sourcePort(`\bport: (\d{2,5})\b`, ".ex", ".exs")
}
