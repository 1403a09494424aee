package detect

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/upstream"
	"slipway/source/gitfiles"
)

// Proposal is what an app needs to run on a rack.
type Proposal struct {
	// Dir is the directory that has the app and gets the files; "" for the one that was looked at.
	Dir string
	// Dockerfile and Ignore are texts; Dockerfile is "" if the app has one.
	Dockerfile, Ignore string
	Build              Build
	Services           []Service
	Timers             []Timer
	Resources          []Resource
	// Shared are the names of the volumes that several services have.
	Shared []string
	// Environment are variables: KEY=value, or KEY for one that the user has to set.
	Environment []string
	// Generate are the secrets that the rack makes.
	Generate  []Secret
	Decisions []Decision
	// HookDeclared means that the hook of the first service is the one that a file such as Procfile names.
	HookDeclared bool
	// WithoutWeb means that a file such as Procfile says that no service takes requests.
	WithoutWeb bool
	// Checks are sentences about what the user should look at.
	Checks []string
	// PortCheck is the one of them that asks for the port; "" if there is none.
	PortCheck string
	// Exposures are the reasons not to publish the app as it is; none for a live app.
	Exposures []Exposure
	// doubts are the checks that hold however the source is run.
	doubts []string
}

// Build says how the image is built, where that differs from the usual way.
type Build struct {
	Dockerfile, Target string
	Args               []string
}

// Service is a service of the manifest.
type Service struct {
	Name    string
	Image   string // "" for the one that is built
	Command string // "" for that of the image
	Direct  bool   // the ENTRYPOINT of the image is not used
	Port    int    // 0 for none
	Private bool   // only the app reaches the port, which need not speak HTTP
	Health  string // path that says whether the service is well; "" for the default
	Listens bool   // without Health, it is well if it accepts connections
	Release string // runs once before each deployment
	After   string // the services that it waits for, as a list in YAML
	Volumes []string
	// Environment are variables besides those of the app.
	Environment []string
	Count       string // of copies; "" for the default
	Memory      int    // in MB
	Grace       int    // seconds after Signal
	Signal      string
	Internal    bool // it has no public URL
	Restart     bool // nothing in it notices a changed file
	// AfterRelease runs once a release is live.
	AfterRelease string
	// Readiness replaces Health and Listens. The probes are nil unless another platform describes them.
	Readiness, Startup, Liveness *Probe
	// Watch is how many seconds a new copy must stay up; 0 for the default.
	Watch int
}

// Timer is a timer of the manifest.
type Timer struct {
	Name, Schedule, Command string
	Concurrency             string // "" for the default

	from string // the file of another platform that has it
}

// Resource is a database or cache.
type Resource struct {
	Name, Type, Version, Image string
	// Script is a file of the source that the database runs at its first start. With SQL, it runs that text instead.
	Script, SQL string
	// Login is what the app cannot be told, as a map in YAML.
	Login string
}

// Secret is a variable with a random value. A length of 0 is the usual one.
type Secret struct {
	Name   string
	Length int
}

// Decision says what was decided, and where that comes from.
type Decision struct {
	What string `json:"what"`
	From string `json:"from"`
}

// Options is what the files do not say.
type Options struct {
	// Program is the directory of the program to run, if the source has several.
	Program string
	// Git says which files git tracks or ignores. If it is nil, the .gitignore files of the source decide.
	Git gitfiles.Lookup
	// Committed means that git tracks all files.
	Committed bool
	// Left is the day of the last commit, if that was long ago.
	Left time.Time
	// MongoService says whether a live app has its MongoDB as a service or as a resource; nil if it has none.
	MongoService *bool
	// Supplied are the variables that the rack sets from the resources of a live app.
	Supplied []string
	// HasDatabase means that the app is live with an SQL database, which therefore does not start empty.
	HasDatabase bool
	// LiveResources are the types of a live app's resources, by name; nil for an app that was never live.
	LiveResources map[string]string
	// LiveManifest is the manifest that was last derived for a live app.
	LiveManifest string
	// LiveDecisions are those that led to it. Versions before 0.6 stored none.
	LiveDecisions []Decision
	// PortGiven means that the user has given web a port.
	PortGiven bool
	// LiveDockerfile is the Dockerfile that was last derived for a live app; "" if it has its own.
	LiveDockerfile string
	// WithoutFile means that the rack holds the manifest, so the checks must not refer to slipway.yml.
	WithoutFile bool

	// ignored are the families of the databases that the Compose file must not suggest.
	ignored []string
	// earlier are the files of other platforms that keep the reading that the app went live with.
	earlier []string
}

// detector examines the files of one app.
type detector struct {
	directory
	Options
	Proposal

	// usual are the versions for a source that names none, and unheeded the comments about those that are not followed.
	usual    upstream.Versions
	unheeded []string
	// own is the app's own Dockerfile; nil if it has none.
	own *ownImage
	// keepOwn says that it is used even if it is not for production, and passOver why it is not used in any case.
	keepOwn  bool
	passOver string
	// passed is the name of that Dockerfile, if ours takes its place.
	passed string
	// noTables means that a check says why nothing makes the tables of the database.
	noTables bool
	// lacks is something without which the image does not serve the app.
	lacks string
	// platforms are the settings for other platforms, and compose what a Compose file says.
	platforms []*elsewhere
	compose   composed
	// refusal is the first mistake in those settings.
	refusal error
	// onlyCommand is the command of a worker, if nothing else says how to start the app.
	onlyCommand string
	// run is how the authors run their own image.
	run usage
	// workdir is the working directory of our image, and origin the directory of the source that it has.
	workdir, origin string
	// web and workers are what the framework runs. Another platform has the last word.
	web     Service
	workers []Service
	ignore  []string
	// env has the variables of the manifest, and uses what is known of those that the app may read.
	env  map[string]variable
	uses map[string]*use
	// sampled are the variables that have the value of an example, as KEY=value.
	sampled []string
	// dotenv are the files with variables that the image gets.
	dotenv []string
	// sqlite says that the app keeps its data in a file, and sqliteKept that this is in a volume.
	sqlite, sqliteKept bool
	// outside says that its database for SQL is not in the rack.
	outside bool
	// ownSettings says that ours win over what the settings of the app say about its database.
	ownSettings bool
	// ownTables says that its framework takes care of the tables.
	ownTables bool
	// restartWorkers says that workers read the source once, and do not notice a change.
	restartWorkers bool
	// built are the directories with a package.json that the image builds besides the app.
	built []string
	// scheme is what the driver wants at the start of the address of the database, if not what the rack gives.
	scheme string
	// pages says that only files are served, and closed that the image cannot run the commands of other platforms.
	pages, closed bool
}

// stack is a language with its frameworks.
type stack interface {
	// needs decides what holds for any image of the app: databases, variables, workers, migrations, health checks.
	needs()
	// image writes the Dockerfile.
	image() error
	// port returns the port of the server and what tells it; 0 if nothing does.
	port() (port int, from string)
}

func newDetector(files fs.FS, o Options) *detector {
	l := &detector{
		directory: directory{files: files, texts: map[string]string{}, codes: map[string]string{}},
		Options:   o, web: Service{Name: "web"},
		ignore: []string{".git", ".env", ".env.*", "*.log"}, env: map[string]variable{}, uses: map[string]*use{},
		workdir: "/app", origin: ".", usual: defaultVersions(o.LiveDockerfile),
	}
	if l.Git == nil {
		l.Git = gitfiles.FromRules(l.read)
	}
	return l
}

// Look proposes files for the app in a directory, or for the only one below it.
func Look(files fs.FS, o Options) (*Proposal, error) {
	if o.LiveManifest != "" {
		return lookAtLive(files, o)
	}
	return lookKeepingDatabases(files, o)
}

func lookKeepingDatabases(files fs.FS, o Options) (*Proposal, error) {
	p, err := look(files, o)
	if err != nil || o.LiveResources == nil {
		return p, err
	}
	return withoutNewFromCompose(files, o, p), nil
}

func look(files fs.FS, o Options) (*Proposal, error) {
	l := newDetector(files, o)
	p, err := l.propose()
	if err != nil && l.Build.Dockerfile == Beside { // then the app's own is the best there is
		l = newDetector(files, o)
		l.keepOwn = true
		return l.propose()
	}
	if err == nil && l.lacks != "" && l.own != nil && l.isPlain() {
		ours := newDetector(files, o)
		ours.passOver = "gives an image without " + l.lacks
		if better, err := ours.propose(); err == nil && ours.lacks == "" {
			return better, nil
		}
	}
	if err == nil || api.CodeOf(err) != api.CodeNotFound || o.Program != "" {
		return p, err
	}
	if p := l.lookBelow(); p != nil {
		return p, nil
	}
	return nil, err
}

// lookBelow proposes files for the only app below the root; nil if there is no such one.
func (l *detector) lookBelow() *Proposal {
	dirs := slices.DeleteFunc(l.appsBelow(), func(dir string) bool {
		return matches(aside+`|(?:^|/)(?:nginx|proxy|db|database|postgres|mysql)$`, dir)
	})
	if at := slices.IndexFunc(dirs, func(dir string) bool { return dir == "complete" || dir == "finish" }); at >= 0 {
		dirs = dirs[at : at+1] // a guide has the app before and after its steps
	}
	var clients []string
	if len(dirs) > 1 {
		isClient := func(dir string) bool { return matches(`(?i)(?:client|front-?(?:end)?|\bui|mobile)$`, dir) }
		clients = slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return !isClient(dir) })
		dirs = slices.DeleteFunc(dirs, isClient)
	}
	if len(dirs) != 1 {
		return nil
	}
	o := Options{Left: l.Left, Committed: l.Committed, Git: l.Git.Below(dirs[0])}
	sub, err := fs.Sub(l.files, dirs[0])
	if err != nil {
		return nil
	}
	p, err := Look(sub, o)
	if err != nil {
		return nil // the advice for the root names the directory
	}
	p.Dir = path.Join(dirs[0], p.Dir)
	p.Decisions = slices.Insert(p.Decisions, 0,
		Decision{"the app in " + dirs[0], "no other directory has a finished server"})
	for _, dir := range clients {
		p.Checks = append(p.Checks, fmt.Sprintf("%s is an app of its own: run slipway init %[1]s, and give it the "+
			"address of this one", dir))
	}
	return p
}

// aside matches directories whose programs are not what a source is about.
const aside = `(?i)(?:^|/)(?:docs?|documentation|examples?\w*|demos?|samples?|templates?|scripts|tools|docker|deploy|` +
	`benchmarks?|\w*tests?|e2e|themes)(?:/|$)`

func (l *detector) propose() (*Proposal, error) {
	if l.Program != "" {
		if l.Program = path.Clean(strings.ReplaceAll(l.Program, `\`, "/")); !l.has(l.Program) {
			return nil, api.Errorf(api.CodeInvalid, "there is no directory %s in the app; correct --program", l.Program)
		}
	}
	l.readPlatforms()
	if l.refusal != nil {
		return nil, l.refusal
	}
	l.readCompose()
	l.findDockerfile()
	s, err := l.stack()
	if err != nil && l.own != nil {
		s = unknown{l}
	} else if err != nil {
		if s = l.stackOfWorker(); s == nil {
			return nil, err
		}
	}
	l.readDotenv()
	l.takeBuildCommands()
	l.takeNeeds()
	s.needs()
	l.fillVariables()
	if l.own != nil {
		l.ownPort(s)
	} else if err := s.image(); err != nil {
		return nil, err
	}
	l.addBuildSteps()
	l.takeProcesses()
	if l.refusal != nil {
		return nil, l.refusal
	}
	l.fitDockerfile()
	l.finish()
	return &l.Proposal, nil
}

// kind is a language, and the files in the root of an app that show it.
type kind struct {
	files string
	open  func(*detector) (stack, error)
}

// kinds have special cases before general ones: many apps in Python have a package.json for their pages, and sites of
// Hugo have a go.mod. open returns nil if the files are there for another reason.
func kinds() []kind {
	return []kind{
		{"hugo.* config.toml config.yaml config.yml config/_default", openHugo},
		{"_config.yml", openJekyll},
		{"config.toml zola.toml book.toml pelicanconf.py config.rb", openGenerator},
		{"mix.exs", openElixir},
		{"artisan symfony.lock", openPHP},
		{"manage.py", openPython},
		{"go.mod", openGo},
		{"Cargo.toml", openRust},
		{"Gemfile", openRuby},
		{"composer.json", openPHP},
		{"[rR]equirements.txt requirement.txt pyproject.toml Pipfile requirements/*.txt", openPython},
		{"pom.xml build.gradle build.gradle.kts", openJava},
		{"*.sln *.slnx *.csproj *.fsproj", openDotnet},
		{"package.json", openNode},
		{"index.php public/index.php", openPHP},
		{"app.py main.py server.py run.py", openPython},
		{startPages, openPages},
	}
}

// stack finds out what the app is written in. If no language fits, the first one that was refused says why.
func (l *detector) stack() (stack, error) {
	var refused error
	for _, k := range kinds() {
		if l.which(strings.Fields(k.files)...) == "" || refused != nil && strings.HasPrefix(k.files, "index.html") {
			continue
		}
		s, err := k.open(l)
		if err != nil && api.CodeOf(err) != api.CodeNotFound {
			return nil, err
		}
		if err == nil && s != nil && (refused == nil || !l.pages) {
			return s, nil
		}
		if refused == nil {
			refused = err
		}
	}
	l.pages = false
	if refused != nil {
		return nil, refused
	}
	return nil, l.notKnown("there is no app here that slipway init knows, by a file such as go.mod, Gemfile, " +
		"composer.json, requirements.txt, pom.xml, Cargo.toml, mix.exs, package.json or index.html")
}

// notKnown returns the error for an app that gets no files, with the next step.
func (l *detector) notKnown(format string, args ...any) error {
	advice := "write a Dockerfile, and run slipway init again for the rest"
	if dirs := l.appsBelow(); len(dirs) > 0 {
		advice = fmt.Sprintf("if the app is in a directory (%s), name that: slipway init %s; or %s",
			strings.Join(dirs, ", "), dirs[0], advice)
	}
	return api.Errorf(api.CodeNotFound, "%s; %s", fmt.Sprintf(format, args...), advice)
}

// appsBelow returns the directories that seem to have an app of their own.
func (l *detector) appsBelow() (dirs []string) {
	const files = "Dockerfile go.mod Gemfile composer.json manage.py requirements.txt pyproject.toml pom.xml " +
		"build.gradle* Cargo.toml mix.exs package.json hugo.* *.sln *.csproj"
	for _, depth := range []string{"*/", "*/*/"} {
		for _, pattern := range strings.Fields(files) {
			for _, name := range l.glob(depth + pattern) {
				if top, _, _ := strings.Cut(name, "/"); top[0] != '.' && !slices.Contains(skipped, top) {
					dirs = append(dirs, path.Dir(name))
				}
			}
		}
		if len(dirs) > 0 {
			break
		}
	}
	slices.Sort(dirs)
	dirs = slices.Compact(dirs)
	return dirs[:min(len(dirs), 8)]
}

// choose returns the one of some programs that is meant: the one that the user names, or the only one.
func (l *detector) choose(dirs []string) (string, error) {
	switch {
	case l.Program != "" && slices.Contains(dirs, l.Program):
		return l.Program, nil
	case l.Program != "":
		return "", api.Errorf(api.CodeInvalid, "there is no program in %s; the programs are: %s", l.Program,
			strings.Join(dirs, ", "))
	case len(dirs) == 1:
		return dirs[0], nil
	}
	return "", api.Errorf(api.CodeConflict, "there are several programs: %s; choose one: slipway init --program %s",
		strings.Join(dirs, ", "), dirs[0])
}

// unknown is the stack of an app that only its Dockerfile describes.
type unknown struct{ *detector }

func (u unknown) needs() {
	u.databases(nil)
	u.web.Listens = true // nothing tells whether it has a page at /
}

func (unknown) image() error        { return nil }
func (unknown) port() (int, string) { return 0, "" }

// finish puts together what was decided.
func (l *detector) finish() {
	web := &l.Services[0]
	web.Listens = web.Listens && web.Health == "" && web.Port != 0
	if web.Listens && web.Startup == nil {
		l.decide("health checks only connect", "no page at / found")
	}
	if web.Port == 0 {
		web.Health = ""
	}
	if day := l.packagesBefore(); day != "" && strings.Contains(l.Dockerfile, day) {
		l.decide("packages from before "+day, "the last commit, and no lock file")
	}
	l.fitDebian()
	l.checkDatabase()
	l.checkRedis()
	l.checkFrontends()
	l.checkSource()
	l.shareVolumes()
	l.checkMongoDB()
	l.finishVariables()
	l.finishIgnore()
	l.recordVersions()
}

func (l *detector) decide(what, from string) {
	if d := (Decision{what, from}); !slices.Contains(l.Decisions, d) {
		l.Decisions = append(l.Decisions, d)
	}
}

// undecide takes back the decisions that match a pattern.
func (l *detector) undecide(pattern string) {
	l.Decisions = slices.DeleteFunc(l.Decisions, func(d Decision) bool { return matches(pattern, d.What) })
}

func (l *detector) check(format string, args ...any) {
	if text := fmt.Sprintf(l.forManifest(format), args...); !slices.Contains(l.Checks, text) {
		l.Checks = append(l.Checks, text)
	}
}

// withoutFile rewrites advice for an app whose manifest the rack holds.
var withoutFile = strings.NewReplacer(
	"under volumes in slipway.yml", "with slipway volumes add",
	"set one in slipway.yml", "set one with slipway deploy --port PORT",
	"set the port of web in slipway.yml", "set the port of web with slipway deploy --port PORT",
	"run slipway init again without slipway.yml", "deploy again",
	"run slipway init again", "deploy again",
	"the line for slipway.yml", "the command",
	"slipway.yml has", "the manifest has",
	"slipway.yml", "the manifest (under Settings in the console)",
)

// forManifest returns advice that is written for slipway.yml in the form that fits the app.
func (l *detector) forManifest(advice string) string {
	if l.WithoutFile {
		return withoutFile.Replace(advice)
	}
	return advice
}

// listen sets the port of web.
func (l *detector) listen(port int, from string) {
	l.web.Port = port
	l.decide(fmt.Sprintf("port %d", port), from)
}

// work adds a service that works in the background.
func (l *detector) work(name, command, from string) {
	if len(l.processes()) == 0 && (l.own == nil || !l.own.runsAll) {
		command = l.inOwnImage(command)
		l.workers = append(l.workers, Service{Name: name, Command: command})
		l.decide(name+": "+command, from)
	}
}

// DropHook removes the command that runs before each deployment, and the decision about it.
func (p *Proposal) DropHook() {
	decided := p.Services[0].Release + " before each deployment"
	p.Decisions = slices.DeleteFunc(p.Decisions, func(d Decision) bool { return d.What == decided })
	p.Services[0].Release = ""
}

// migrate sets the command that runs before each deployment, unless the app has one, or migrates when it starts.
func (l *detector) migrate(command, from string) {
	switch {
	case l.own != nil && strings.Contains(l.own.start, "activate"): // its programs are not on the PATH
	case !l.migrates():
		l.web.Release = l.inOwnImage(command)
		l.decide(l.web.Release+" before each deployment", from)
	case matches(`db:(?:prepare|migrate)$|manage\.py migrate`, command): // these do no harm if they run twice
		l.migrateFirst(l.inOwnImage(command))
	}
}

// migrateFirst puts a migration before the release commands of other platforms that seem to have none. On a rack, they
// would meet a database without tables.
func (l *detector) migrateFirst(command string) {
	for _, e := range l.platforms {
		scripts := findAll(`(?:^|\s)(?:\./)?([\w/.-]+)`, e.release)
		if e.release != "" && !matches(migrations, e.release+l.code(scripts...)) {
			e.release = command + " && " + e.release
			e.amended = true
		}
	}
}

// migrations matches a command that changes the tables of a database.
const migrations = `migrat|db:prepare|db upgrade|upgrade head|db push`

// migrates reports whether a command of the app changes the tables of its database.
func (l *detector) migrates() bool {
	commands := l.ownStart()
	for _, e := range l.platforms {
		if l.closed {
			break
		}
		if e.release != "" {
			return true
		}
		if l.own == nil || e.docker {
			commands += "\n" + e.command("web")
		}
	}
	return l.web.Release != "" || matches(migrations, commands)
}
