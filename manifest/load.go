package manifest

import (
	"strings"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/mounts"
	"slipway/manifest/internal/service"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Options are the inputs of Load besides the text.
type Options struct {
	// File is the name of the manifest. In slipway.yml, every unknown key refuses a new build. In convox.yml, only one
	// that protects or keeps something does. Under another name, the keys of the manifest decide which of the two it is.
	File string
	// Env is the environment of the release. It provides the values of ${NAME} and of declared variables.
	Env map[string]string
	// SkipRequired makes missing required variables a warning, and lists them in Manifest.Missing.
	SkipRequired bool
	// AllowPrivileged accepts services that can take over their node: privileged ones, and those with dangerous
	// capabilities or without a seccomp profile. Otherwise they are problems.
	AllowPrivileged bool
	// CheckHostPaths reads volumes that mount a directory of the node as a rack does: they are problems unless
	// AllowPrivileged is set.
	CheckHostPaths bool
	// Passwords are the passwords of the resources that the rack runs.
	Passwords map[api.ResourceName]string
	// Placeholders leaves the parts of resources that only the start of a process can tell to links.FillPlaceholders.
	Placeholders bool
	// URL returns the public URL of a service that gets requests. If it is nil, the rack is called rack.example.
	URL func(*api.ServiceSpec) string
	// Files are the files of SourceFiles, by their paths. Without them, templates are empty.
	Files map[string]api.SourceFile
	// Outside reports whether the rack does not run a resource. If it is nil, the rack runs all of them.
	Outside func(api.ResourceName) bool
	// PullsImages means that Outside describes a build, and that the rack pulls the image of any other resource that the
	// environment has no URL for.
	PullsImages bool
	// Running reports whether the rack already runs a resource. Such a resource keeps running when the environment has
	// its URL; see Resource.Hidden. If it is nil, no resource is running.
	Running func(api.ResourceName) bool
	// AWS means that the rack has an account at AWS, which holds the resources of some types.
	AWS bool
	// Places has the resources that are elsewhere than their types ask for. Without an account, the rack runs those of
	// AWS that it can in any case.
	Places map[api.ResourceName]api.Place
	// StoredAs has the first names of renamed resources, by their present names with - for _. Their services and
	// Passwords go by the first names.
	StoredAs map[api.ResourceName]api.ResourceName
	// Deployed are the releases of the app that were deployed, the one in force first. A service keeps the volumes that
	// it has there, even if a new app would get others from the same manifest. See Manifest.CheckNew.
	Deployed []*api.Release
	// KeptDefaults has the images of existing resources and poolers, by service. They keep an image that differs from
	// the default only in its tag, unless the manifest names an image or a version. Any other gets the default.
	KeptDefaults map[api.ServiceName]string
	// DefaultTag returns the tag that the rack gives a new resource of a repository, such as postgres. If it is nil or
	// returns "", the tag is the usual one.
	DefaultTag func(repository string) string
}

// ConvoxFile is the name of the manifest that Convox reads.
const ConvoxFile = "convox.yml"

// FileNames returns the names of manifest files, in the order of precedence.
func FileNames() []string { return []string{"slipway.yml", ConvoxFile} }

// Load parses a manifest. The error is a *Problems that lists everything that is wrong. The same text and options
// always give the same result.
func Load(text string, o Options) (*Manifest, error) {
	l := &loader{Report: &tree.Report{}, options: o, env: o.Env}
	root, vars := l.parse(text)
	l.checkEnvironment()

	dialect, evidence := grammar.Check(root, o.File, l.Report)
	m := &Manifest{Dialect: Dialect(dialect), Evidence: Evidence(evidence)}
	l.forConvox = !evidence.IsSlipways(o.File)

	l.services = &service.Loader{Report: l.Report, Dialect: dialect, AllowPrivileged: o.AllowPrivileged}
	l.mounts = &mounts.Loader{
		Report: l.Report, CheckHostPaths: o.CheckHostPaths, AllowPrivileged: o.AllowPrivileged, Deployed: o.Deployed,
		ConvoxV2: dialect == grammar.V2,
	}
	l.read(m, root)
	l.validate(m)

	problems, warnings, more := l.Found()
	for _, w := range warnings {
		m.Warnings = append(m.Warnings, Warning(problemOf(w)))
	}
	m.exposures = exposuresOf(warnings)
	m.NotActing, m.platforms, m.instead = l.Ineffective()
	m.volumeNotes, m.refusals = l.mounts.Notes, append(l.mounts.Refusals, l.unclear...)
	m.undurable, m.unaddressed = l.undurable, l.values.unaddressed
	m.unused = l.unused(m, append(vars, l.values.used...))
	if len(problems) == 0 {
		m.supplied = l.supplied(m)
		return m, nil
	}
	invalid := &Problems{Warnings: m.Warnings, More: more}
	for _, p := range problems {
		invalid.List = append(invalid.List, problemOf(p))
	}
	return nil, invalid
}

// read converts the checked tree into typed values.
func (l *loader) read(m *Manifest, root *tree.Node) {
	l.values = newVariables(m, root)
	l.checkProtectiveVariables(root)
	m.Generate = l.generate(root.Get("generate"))
	m.Environment = l.entries(root.Get("environment"))
	m.Labels = l.labels(root.Get("labels"))
	m.Params = root.Get("params").Texts()
	m.Configs = l.configs(root.Get("configs"))
	m.Budget = l.budget(root.Get("budget"))
	m.Logs = l.logs(root.Get("logs"), root.Get("appSettings", "awsLogs"))
	for _, f := range root.Get("resources").Entries() {
		m.Resources = append(m.Resources, l.resource(f, m, root))
	}
	l.mounts.FileSystems = m.fileSystemPlaces()
	l.checkQueues(m)
	l.mounts.Declare(root.Get("volumes"))
	l.resourceFiles(m)
	services := root.Get("services").Entries()
	if len(services) > servicesMax {
		l.Problem(root.Get("services"), "manifest has %d services, the limit is %d", len(services), servicesMax)
		services = services[:servicesMax]
	}
	for _, f := range services {
		m.Services = append(m.Services, l.service(f, m))
	}
	l.jobServices(m, root.Get("jobs"))
	l.fileSystems(m)
	l.sharedVolumes(m, root.Get("volumes"))
	l.appBackups(m, root.Get("backups"))
	l.order(m)
	l.poolers(m)
	l.renames(m, root)
	l.baseImages(m)
	l.names(m)
	l.callers(m)
	l.checkConfigs(m, root.Get("configs"))
	l.jobs(m, root.Get("jobs"))
	for _, f := range root.Get("timers").Entries() {
		l.fillFor(f.Value.Get("service").String(""), f.Value)
		m.Timers = append(m.Timers, l.timer(f, m))
	}
	for _, f := range root.Get("balancers").Entries() {
		m.Balancers = append(m.Balancers, l.balancer(f))
	}
	m.Alerts = l.alerts(m, root.Get("alerts"))
	m.Updates = l.updates(m, root.Get("updates"))
	l.reportOtherGaps(root)
}

// loader holds the state of one call of Load.
type loader struct {
	*tree.Report
	options   Options
	forConvox bool // the manifest was written for Convox
	env       map[string]string
	values    variables
	services  *service.Loader
	mounts    *mounts.Loader
	undurable []Problem      // see Manifest.CheckDurable
	unclear   []tree.Finding // schedules; see Manifest.CheckNew
	delivered int            // bytes that services receive so far
}

// checkEnvironment refuses names and values that cannot be passed to a process.
func (l *loader) checkEnvironment() {
	for _, name := range sortedKeys(l.env) {
		if !values.EnvName(name) {
			l.Problem(nil,
				"environment name %s invalid, must contain only letters, digits, _, - and ., and not start with a digit",
				tree.Quote(name))
		}
		if strings.ContainsRune(l.env[name], 0) {
			l.Problem(nil, "environment variable %s: its value contains a NUL byte", tree.Quote(name))
		}
	}
}
