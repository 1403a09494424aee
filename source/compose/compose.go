package compose

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
	"slipway/internal/textfile"
	"slipway/source/draft"
	"slipway/source/gitfiles"
)

// Options are the inputs of Read.
type Options struct {
	// Dir is the source. No file outside it is read, except File.
	Dir string
	// File is the Compose file. "" means those in COMPOSE_FILE, or else the one that Find returns and its override.
	File string
	// Profiles replace those in COMPOSE_PROFILES.
	Profiles []string
	// Shell is the environment of the command. It wins over .env.
	Shell map[string]string
	// Git runs git in Dir and returns its output; nil if there is no git.
	Git func(args ...string) (string, error)
	// Committed says that all files in Dir come from a commit.
	Committed bool
	// Upload says that Dir is a copy on a server. It has no git, and the paths outside it are not those of the user.
	Upload bool

	// App is the name of the app, Env has its variables, and Previous is its newest manifest. All are empty if there is
	// no app yet, or no rack to ask.
	App      string
	Env      map[string]string
	Previous string
	// UpdateEnv lets the values of Shell and of files win over those in Env.
	UpdateEnv bool
	// Had reports whether Shell or a file had a value at the last deployment of Dir, and whether any value is known for
	// that name. A value that has changed since then wins, unless the app's is another one. It may be nil.
	Had func(name, value string) (same, known bool)
	// NotHTTP has the ports that were taken for HTTP and do not speak it, by the name of their service in the manifest.
	NotHTTP map[string]int
	// Local means that the app runs for a developer, on a rack that only this machine reaches.
	Local bool
	// Plain keeps the values of the Compose files in the manifest, which the user will edit.
	Plain bool
}

// App is what Compose files describe.
type App struct {
	// File is the first Compose file, as the user would name it.
	File string
	// Files are all Compose files that were read.
	Files []string
	// Manifest is its text. It refers to variables, and has none of their values that could be secret.
	Manifest string
	// Set are the variables that the app needs for it, and does not have with these values.
	Set map[string]string
	// Env are all variables that it has then.
	Env map[string]string
	// Offered are the values of Shell and of files that Options.Had must know at the next deployment.
	Offered map[string]string
	// Kept names the variables of the app that have another value here, and for which Options.Had knows no earlier one.
	// Conflicts names those that have changed both here and in the app.
	Kept, Conflicts []string
	// Services lists what runs: "service web", "resource db".
	Services []string
	// Notes say what became of ports, paths and databases, and what has no effect.
	Notes []string
	// Warnings are those of the Notes that say where data will not be, or what becomes public.
	Warnings []string
	// Data and Secret are paths of the source that no release needs: directories with local data, and the files
	// that variables come from.
	Data, Secret []string
	// Referenced names the variables that the Compose files refer to.
	Referenced []string
	// OnlyDatabases says that there is no service but databases, as in a file that is only for developers.
	OnlyDatabases bool
	// Guessed has the ports with a URL of which the files do not say that they speak HTTP, as in Options.NotHTTP.
	Guessed map[string]int

	origins []origin
}

// FileNames returns the names of Compose files, in the order of precedence.
func FileNames() []string {
	return []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}
}

var overrideNames = []string{
	"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml",
}

// Find returns the name of the Compose file in a directory, or "".
func Find(dir string) string { return firstIn(dir, FileNames()) }

// Chosen reports whether COMPOSE_FILE names the files of a directory, in a shell or in its .env.
func Chosen(dir string, shell map[string]string) bool {
	text, _ := readFile(filepath.Join(dir, ".env")) // Read says what is wrong with it
	return shell[consts.ComposeFilePath] != "" || choosesFiles.MatchString(textfile.Decode(text))
}

var choosesFiles = pattern.New(`(?m)^\x{FEFF}?\s*(export +)?COMPOSE_FILE *= *\S`)

func firstIn(dir string, names []string) string {
	for _, name := range names {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return name
		}
	}
	return ""
}

var (
	composeName  = pattern.New(`(^|[._-])compose[._-]`)
	manifestName = pattern.New(`slipway|convox`)
	// composeKey matches what only a Compose file has, and manifestKey what only a manifest has.
	composeKey = pattern.New(`(?m)^include:|^\s+(depends_on|container_name|env_file|healthcheck|extends|x-slipway):|` +
		`^\s+restart: *["']?(always|unless-stopped|on-failure)|^\s+- *["']?[0-9.:]*[0-9]:[0-9]+["']?\s*$`)
	manifestKey = pattern.New(`(?m)^(x-compose|resources|timers|balancers|environment):|^\s+(port|health|domain):`)
)

// Is reports whether a file that the user has named is a Compose file rather than a manifest.
func Is(name, text string) bool {
	base := filepath.Base(name)
	if slices.Contains(FileNames(), base) {
		return true
	}
	named := composeName.MatchString(base)
	asCompose, asManifest := composeKey.MatchString(text), manifestKey.MatchString(text)
	return !manifestName.MatchString(base) && (named && asCompose || (named || asCompose) && !asManifest)
}

// converter holds the state of one call of Read.
type converter struct {
	*report
	options Options
	root    string // the source: absolute, without links
	dir     string // the directory of the project, likewise
	vars    *variables
	memory  *memory
	project *types.Project

	services  []types.ServiceConfig // those that run, by name
	names     map[string]string     // in the manifest, by name in Compose
	databases map[string]*database  // the services that become resources
	paths     map[string]*hostPath  // what is mounted, by the source of its mounts
	rooted    map[string]string     // see noteRooted, by absolute path
	top       *draft.Table
	configs   map[string]string  // their IDs, by what they hold
	secrets   map[string]string  // marked texts, by name
	dotEnvOf  map[string]string  // the included .env that has a variable; "" for that of the project
	data      []string           // see App.Data
	contents  map[string]content // see look
	gitStatus gitfiles.Lookup
	ports     int            // how many are published
	guessed   map[string]int // see App.Guessed

	replaced map[[2]string]bool // the services and variables that replaceLocalhost has given a URL

	bases map[*types.BuildConfig]map[string]string // see basesOf
}

// Read converts the Compose files of a directory. If they have mistakes, or ask for what a rack cannot give, the error
// is a *manifest.Problems.
func Read(ctx context.Context, o Options) (*App, error) {
	return inTime(ctx, func() (*App, error) { return read(ctx, o) })
}

func read(ctx context.Context, o Options) (*App, error) {
	root, err := filepath.Abs(o.Dir)
	if err == nil {
		root, err = filepath.EvalSymlinks(root)
	}
	if err != nil {
		return nil, fmt.Errorf("read the source: %w", err)
	}
	c := &converter{
		report: &report{}, options: o, root: root, dir: root, vars: newVariables(o), memory: recall(o.Previous),
		names: map[string]string{}, databases: map[string]*database{}, paths: map[string]*hostPath{},
		configs: map[string]string{}, secrets: map[string]string{}, dotEnvOf: map[string]string{},
		guessed: map[string]int{}, rooted: map[string]string{}, bases: map[*types.BuildConfig]map[string]string{},
		contents: map[string]content{}, gitStatus: gitfiles.FromRules(gitfiles.ReaderOf(root)),
		replaced: map[[2]string]bool{},
		top:      draft.New("generate", "resources", "volumes", "configs", "services", "balancers"),
	}
	model := c.load(ctx)
	if err := c.failure(); err != nil {
		return nil, err
	}
	c.convert(model)
	if err := c.failure(); err != nil {
		return nil, err
	}
	app := &App{
		File: c.files[0].name, Data: c.data, Secret: c.vars.files, OnlyDatabases: len(c.databases) == len(c.services),
	}
	app.Referenced = sortedKeys(c.vars.asked)
	if !o.Plain {
		c.moveValues()
	}
	app.Guessed = c.guessed
	for _, f := range c.files {
		app.Files = append(app.Files, f.name)
	}
	app.Set, app.Offered = c.vars.changes(), c.vars.toRemember()
	app.Kept, app.Conflicts = c.vars.differences()
	app.Env, app.Notes, app.Warnings = c.vars.environment(), c.notes, c.warnings
	for _, s := range c.services {
		kind := "service "
		if c.databases[s.Name] != nil {
			kind = "resource "
		}
		app.Services = append(app.Services, kind+c.names[s.Name])
	}
	if app.Manifest, err = c.write(); err != nil {
		return nil, err
	}
	app.origins = c.origins(app.Manifest)
	return app, nil
}

// convert fills the manifest. model is the project as the library has merged it, with the keys as they are written.
func (c *converter) convert(model map[string]any) {
	for _, name := range sortedKeys(c.project.Services) {
		c.services = append(c.services, c.project.Services[name])
	}
	c.noteProfiles()
	c.findBases()
	c.nameServices()
	c.inheritVolumes()
	c.readEnvFiles()
	c.readSecrets()
	c.findDatabases()
	c.unpublishIsolated()
	c.checkKeys(model)
	c.findPaths()
	for _, s := range c.services {
		if d := c.databases[s.Name]; d != nil {
			c.resource(s, d)
		} else {
			c.service(s)
		}
	}
	c.publish()
	c.closeToOthers()
	c.writeNetworks()
	c.forgetEmpty()
	c.noteUnset()
	c.extend()
}

func (c *converter) noteProfiles() {
	var off, profiles []string
	for _, name := range sortedKeys(c.project.DisabledServices) {
		off, profiles = append(off, name), append(profiles, c.project.DisabledServices[name].Profiles...)
	}
	switch {
	case len(c.services) > 0 && len(off) > 0:
		c.note(place{}, "not run without --profile %s: %s", list(profiles), list(off))
	case len(off) > 0:
		c.problem(c.at("services"), "each service has a profile, so nothing would run; choose with --profile: %s",
			list(profiles))
	case len(c.services) == 0:
		c.problem(c.at("services"), "there are no services, so nothing would run; add one under services")
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
