package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

const dotnetPort = 8080

// dotnet is an app with ASP.NET Core.
type dotnet struct {
	*detector

	project  string // the file of the project that serves
	migrated string // that of the one with the migrations, if it is in a directory
}

func openDotnet(l *detector) (stack, error) {
	projects := map[string]string{}
	for name, text := range l.sources(".csproj", ".fsproj") {
		if strings.Contains(text, "Microsoft.NET.Sdk.Web") && !strings.Contains(text, "Microsoft.NET.Test.Sdk") {
			projects[path.Dir(name)] = name
		}
	}
	if name, _ := l.search(`Sdk\.BlazorWebAssembly`, ".csproj"); len(projects) == 0 && name != "" {
		return site{l, (&dotnet{detector: l, project: name}).blazor}, nil
	}
	if len(projects) == 0 {
		return nil, l.notKnown("no project of .NET here is a web server (Microsoft.NET.Sdk.Web)")
	}
	dir, err := l.choose(sorted(projects))
	if err != nil {
		return nil, err
	}
	d := &dotnet{detector: l, project: projects[dir]}
	if d.version() == "" {
		return nil, l.notKnown("%s names no version of .NET that runs on Linux (TargetFramework)", d.project)
	}
	return d, nil
}

// property returns one of the project, or of the settings for all projects.
func (d *dotnet) property(name string) string {
	files := d.code(d.project, path.Join(path.Dir(d.project), "../Directory.Build.props"), "Directory.Build.props")
	return find(`<`+name+`s?>([^<$]+)<`, files)
}

func (d *dotnet) version() string {
	return find(`net(?:coreapp)?(\d+\.\d)(?:;|$)`, d.property("TargetFramework"))
}

const dotnetDrivers = "postgres Npgsql\nmysql Pomelo MySql\nsqlite Sqlite\n" +
	"sqlserver EntityFrameworkCore.SqlServer Data.SqlClient\nmongodb MongoDB\nredis StackExchange.Redis StackExchangeRedis"

func (d *dotnet) needs() {
	d.decide("ASP.NET Core", d.project)
	d.closed = d.own == nil
	d.readSettings(".cs", ".fs")
	used := func(name string) bool {
		return d.mentions(`PackageReference Include="[\w.]*`+strings.ReplaceAll(name, ".", `\.`), ".csproj", ".fsproj")
	}
	found := drivers(dotnetDrivers, "the projects", used)
	if called := slices.DeleteFunc(slices.Clone(found), func(f driver) bool {
		method := map[string]string{"postgres": "Npgsql", "mysql": "MySql", "sqlserver": "SqlServer",
			"sqlite": "Sqlite"}[f.kind]
		return method != "" && !d.mentions(`(?i)(?:Use|Add)`+method, ".cs", ".fs")
	}); len(called) > 0 {
		found = called
	}
	d.databases(found)
	d.fillSettingKeys()
	d.connect()
	if d.databaseIs("postgres") && d.reads("DATABASE_URL") { // Npgsql takes no URL, so the app takes it apart by hand
		d.scheme = "postgres"
	}
	d.migrations()
	d.keepKeys()
	d.origin = path.Dir(d.project)
	if name := d.onLoopback(); name != "" { // an endpoint of Kestrel wins over addresses in the source
		d.set("Kestrel__Endpoints__Http__Url", fmt.Sprint("http://+:", dotnetPort), name+" listens on localhost")
	}
	d.answers(".cs")
	if _, path := d.search(`\.(?:Map|Use)HealthChecks\(\s*"(/[\w/]+)"`, ".cs"); path != "" &&
		!d.mentions(`MapDefaultEndpoints`, ".cs") {
		d.healthAt(path, d.project)
	}
}

// keepKeys keeps the keys with which ASP.NET Core seals its cookies. It writes them below HOME.
func (d *dotnet) keepKeys() {
	name := d.inSource(`\.Add(?:Cookie|DefaultIdentity|Identity|IdentityCookies|Session)[<(]`)
	switch {
	case name == "" || d.inSource(`\.PersistKeysTo`) != "":
	case d.own == nil:
		d.keep("keys", "/tmp/.aspnet", "the keys of cookies", name)
	default:
		d.check("the keys of the cookies of %s end with the process, so each deployment logs all users out: add "+
			".aspnet in the home of the image's user under volumes in slipway.yml", name)
	}
}

const dotnetSQL = "Server=${DATABASE_HOST};Port=${DATABASE_PORT};Database=${DATABASE_NAME};" +
	"User Id=${DATABASE_USER};Password=${DATABASE_PASS}"

const dotnetRedis = "${REDIS_HOST}:${REDIS_PORT},password=${REDIS_PASS}"

// migrations runs those of Entity Framework, if the app does not. Its tools make a program of them.
func (d *dotnet) migrations() {
	name, _ := d.search(`: Migration\b`, ".cs")
	switch {
	case name == "" || d.migrates() || d.runs(`\.Migrate(?:Async)?\(|EnsureCreated`, 0):
	case d.own == nil && !older(d.version(), "6") && matches(`EntityFrameworkCore\.(?:Design|Tools)`, d.code(d.project)):
		for dir := path.Dir(name); dir != "." && d.migrated == ""; dir = path.Dir(dir) {
			d.migrated = d.which(dir + "/*.csproj")
		}
		d.migrate(bundle, path.Dir(name))
	default:
		d.lacks = "the tools for the migrations"
		d.checkNoTables("nothing runs %s: call Database.Migrate() when the app starts", path.Dir(name))
	}
}

// runs reports whether production reaches a call. It follows the public methods that have one to their callers.
func (d *dotnet) runs(call string, depth int) bool {
	const called = `^(?:Main|Configure\w*|Start\w*|Execute\w*|Invoke\w*|Handle\w*|On[A-Z]\w*)$` // by the framework
	for name, text := range d.sources(".cs") {
		if matches(`(?i)tests?/|^tools/`, name) || !matches(call, text) {
			continue
		}
		text = withoutDevelopment(text)
		for _, at := range compiled(call).FindAllStringIndex(text, -1) {
			method := find(`(?s).*\b(?:public (?:static |async )*[\w<>]+ (\w+)[(<]|public|private|protected|internal)`,
				text[:at[0]])
			if method == "" || depth > 2 || matches(called, method) || matches(`(?:Program|Startup)\.cs$`, name) ||
				d.runs(`\.`+method+`[(<]`, depth+1) {
				return true
			}
		}
	}
	return false
}

const bundle = "./efbundle"

// bundleStep returns the step that makes the program with the migrations; "" if none is needed.
func (d *dotnet) bundleStep() string {
	return when(d.web.Release == bundle, "RUN --mount=type=cache,target=/root/.nuget/packages "+
		"dotnet tool install dotnet-ef --tool-path /tools --version '"+d.version()+".*' && \\\n"+
		"    DOTNET_ROLL_FORWARD=Major /tools/dotnet-ef migrations bundle "+
		commandLine([]string{"--project", cmp.Or(d.migrated, d.project), "--startup-project", d.project})+
		" --output /out/efbundle\n")
}

// publish returns the command that builds the app. global.json may insist on a version that the image has left behind.
// A newer SDK, or a new advisory about a package, brings warnings that the authors have never seen.
func (d *dotnet) publish() string {
	tools := d.which(".config/dotnet-tools.json", "dotnet-tools.json") != "" &&
		matches(`<Exec [^>]*Command="dotnet `, d.code(d.project))
	return when(d.has("global.json"), "rm global.json && ") +
		when(tools, "dotnet tool restore && DOTNET_ROLL_FORWARD=Major ") +
		"dotnet publish " + commandLine([]string{d.project}) + " --configuration Release --output /out" +
		when(strings.EqualFold(d.property("TreatWarningsAsErrors"), "true"), " -p:TreatWarningsAsErrors=false")
}

func (d *dotnet) image() error {
	version := d.version()
	d.decide(".NET "+version, d.project)
	d.ignore = append(d.ignore, "**/bin", "**/obj", "**/node_modules")
	sdk := version
	if asked := find(`^(\d+\.\d)`, d.loosely("global.json").peek("sdk", "version")); older(version, asked) {
		sdk = asked
	}
	node := ""
	if matches(`npm |\.esproj`, d.code(d.project)) {
		node, _ = d.nodeBeside(true)
	}
	name := cmp.Or(d.property("AssemblyName"), strings.TrimSuffix(path.Base(d.project), path.Ext(d.project)))
	d.Dockerfile = fmt.Sprintf(`FROM `+upstream.DotNet+`sdk:%s AS build
WORKDIR /src
%sCOPY . .
RUN --mount=type=cache,target=/root/.nuget/packages %s
%s
FROM `+upstream.DotNet+`aspnet:%s
WORKDIR /app
COPY --from=build --chown=1000 /out .
%sENV ASPNETCORE_URLS=http://+:%d ASPNETCORE_FORWARDEDHEADERS_ENABLED=true HOME=/tmp
USER 1000
CMD %s
`, sdk, node, d.publish(), d.bundleStep(), version,
		"RUN chown 1000 .\n"+d.ownVolumes("1000"),
		dotnetPort, list([]string{"dotnet", name + ".dll"}))
	d.serve(d, dotnetPort)
	return nil
}

// blazor returns the Dockerfile of an app that runs in the browser alone.
func (d *dotnet) blazor() string {
	d.decide("pages that Blazor builds, served by nginx", d.project)
	d.ignore = append(d.ignore, "**/bin", "**/obj")
	return "FROM " + upstream.DotNet + "sdk:" + cmp.Or(d.version(), d.usual.DotNet) +
		" AS build\nWORKDIR /src\nCOPY . .\nRUN rm -f global.json && " +
		"dotnet publish " + commandLine([]string{d.project}) + " --configuration Release --output /out\n\n" +
		d.nginx("--from=build /out/wwwroot", "", true)
}

// onLoopback returns the file that makes the server listen on localhost, or "".
func (d *dotnet) onLoopback() string {
	const address = `(?:UseUrls\(|app\.Run\(|Urls\.Add\(|"Urls":)\s*\$?"https?://(?:localhost|127\.0\.0\.1)`
	if settings := path.Join(path.Dir(d.project), "appsettings.json"); matches(address, d.read(settings)) {
		return settings
	}
	name, _ := d.search(address, ".cs")
	return name
}

func (d *dotnet) port() (int, string) {
	if d.onLoopback() != "" {
		return dotnetPort, "the endpoint of Kestrel"
	}
	settings := d.read(path.Join(path.Dir(d.project), "appsettings.json"))
	if port := portIn(`"Urls?":\s*"http://[^:"]+:(\d+)`, settings); port != 0 {
		return port, "appsettings.json"
	}
	if port, from := d.sourcePort(`(?:UseUrls|app\.Run|Urls\.Add)\(\s*\$?"http://[^:"]+:(\d+)|ListenAnyIP\((\d+)`,
		".cs"); port != 0 {
		return port, from
	}
	return dotnetPort, "ASPNETCORE_URLS in the Dockerfile"
}

// withoutDevelopment returns a source without the blocks that only developers reach.
func withoutDevelopment(text string) string {
	const (
		condition = `if *\([\w.]*(?:\.IsDevelopment\(\)|(?i:env) *(?:===? *["']dev\w*|!==? *["']prod\w*)["'])\)\s*`
		block     = `\{(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*\}`
		python    = `\nif (?i:not (?:is_)?prod(?:uction)?):.*(?:\n+[ \t].*)*`
	)
	text = compiled(python).ReplaceAllString(text, "")
	return compiled(condition+block).ReplaceAllString(text, "")
}
