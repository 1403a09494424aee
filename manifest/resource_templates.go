package manifest

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/syslog"
	"slipway/manifest/tools"
)

// resourceTemplate describes how the rack runs a type of resource. To add a type, add a row to resourceTemplates.
type resourceTemplate struct {
	image string // without tag
	// version is the default tag. It must never change: databases with data would get another major version.
	version      string
	scheme       string // of the URL
	port         int
	user         string // in the URL; "" if there is only a password
	name         string // database name, the path of the URL
	query        string
	noPassword   bool   // stores nothing and needs no password
	readsOldData bool   // a new major version can read the data of the previous one
	data         string // data directory, "" for none
	// env and command receive the password, and command also the memory in MiB. An empty command keeps the image's.
	// Their results must never change, or the next deployment would restart the database. New defaults belong in Tune.
	env     func(password string) map[string]string
	command func(password string, memory int64) []string
	// setting adds one of the option settings to the command; nil if the type has none.
	setting func(command []string, name, value string) []string
	memory  api.Bytes // default
	options []string  // nil means resourceOptions
	late    bool      // the type came with formatPlaces
	// tools is nil if the type has none. Joining their scripts takes a millisecond, which few commands need.
	tools func() Tools
}

// Tools are the shell commands for a type of resource.
type Tools = tools.Tools

// ToolsOf returns the tools of a type of resource.
func ToolsOf(kind string) Tools {
	if of := resourceTemplates[kind].tools; of != nil {
		return of()
	}
	return Tools{}
}

// resourceTemplates are the types that the rack runs.
var resourceTemplates = map[string]resourceTemplate{
	"postgres":      postgres("postgres", "17"),
	"postgis":       postgres("postgis/postgis", "17-3.5"),
	"mysql":         mysql("mysql", "8.4", "MYSQL"),
	"mariadb":       mysql("mariadb", "11.4", "MARIADB"),
	"redis":         redis("redis", "7.2", "redis-server"),
	"valkey":        redis("valkey/valkey", "8", "valkey-server"),
	"mongodb":       mongodb(),
	api.TypeBucket:  bucket(),
	api.TypeMailbox: mailbox(),
	"memcached": {
		image: "memcached", version: "1.6", scheme: "memcached", port: 11211, noPassword: true, memory: 64 * api.MiB,
		command: func(_ string, memory int64) []string {
			return []string{"memcached", "-m", strconv.FormatInt(memory*3/4, 10)}
		},
	},
}

// postgresData is set explicitly, because the image's default data directory depends on its version. A volume mounted
// anywhere else would stay empty.
const postgresData = "/var/lib/postgresql/data"

func postgres(image, version string) resourceTemplate {
	return resourceTemplate{
		image: image, version: version, scheme: "postgres", port: 5432, user: "app", name: "app",
		query: "sslmode=disable", memory: 256 * api.MiB, data: postgresData,
		env: func(password string) map[string]string {
			return map[string]string{"POSTGRES_USER": "app", "POSTGRES_PASSWORD": password,
				"POSTGRES_DB": "app", "PGDATA": postgresData}
		},
		tools: sync.OnceValue(tools.Postgres), setting: postgresSetting,
		options: slices.Concat(resourceOptions, []string{"pooler", "poolerImage", "strict", "superuser"}),
	}
}

func mysql(image, version, prefix string) resourceTemplate {
	return resourceTemplate{
		image: image, version: version, scheme: "mysql", port: 3306, readsOldData: true, user: "app",
		name: "app", memory: 512 * api.MiB, data: "/var/lib/mysql",
		env: func(password string) map[string]string {
			return map[string]string{
				prefix + "_ROOT_PASSWORD": password, prefix + "_USER": "app", prefix + "_PASSWORD": password,
				prefix + "_DATABASE": "app",
			}
		},
		// Health checks open connections without logging in. By default the server blocks a host after a hundred of
		// them.
		command: func(string, int64) []string { return []string{"--max-connect-errors=4294967295"} },
		tools:   sync.OnceValue(func() Tools { return tools.MySQL(prefix) }), setting: mysqlSetting,
	}
}

// redis runs with an append-only file, and with a memory limit at which it refuses writes, before the kernel's OOM
// killer would end it.
func redis(image, version, program string) resourceTemplate {
	client := strings.Replace(program, "server", "cli", 1)
	return resourceTemplate{
		image: image, version: version, scheme: "redis", port: 6379, readsOldData: true, name: "0", memory: 128 * api.MiB,
		data:  "/data",
		env:   func(password string) map[string]string { return map[string]string{"REDISCLI_AUTH": password} },
		tools: sync.OnceValue(func() Tools { return tools.Redis(program, client) }), setting: redisSetting,
		command: func(password string, memory int64) []string {
			return []string{program, "--appendonly", "yes", "--maxmemory", fmt.Sprintf("%dmb", max(1, memory*3/5)),
				"--requirepass", password}
		},
	}
}

// url returns the URL at which the services of the app reach a resource.
func (b resourceTemplate) url(host, password string) string {
	u := url.URL{Scheme: b.scheme, Host: fmt.Sprintf("%s:%d", host, b.port), Path: b.name, RawQuery: b.query}
	switch {
	case b.noPassword:
	case password == "" && b.user != "":
		u.User = url.User(b.user)
	case password != "":
		u.User = url.UserPassword(b.user, password)
	}
	return u.String()
}

// resourceCPU is the default CPU request of a resource, in thousandths of a core.
const resourceCPU = 100

// resourceOptions are the options of resources that the rack runs.
var resourceOptions = []string{
	"backups", "copies", "cpu", "durable", "history", "limit", "mem", "schedule", "settings", "storage", "version",
}

// optionsOf returns the options of a type that the rack runs.
func optionsOf(kind string) []string {
	if own := resourceTemplates[kind].options; own != nil {
		return own
	}
	return resourceOptions
}

// runs reports whether the rack runs a resource, or keeps its mailbox ready.
func (l *loader) runs(r *Resource) bool {
	switch b, known := resourceTemplates[r.Kind()]; {
	case !known, r.Given && r.Kind() != api.TypeMailbox, r.Managed != "", b.late && l.lacks.places:
		return false
	}
	return l.options.Outside == nil || !l.options.Outside(r.Name)
}

// imageOf returns the image of a resource.
func (l *loader) imageOf(r *Resource, b resourceTemplate) string {
	if b.image != api.BoxImage {
		return cmp.Or(r.Image, b.image+":"+cmp.Or(r.version(), b.version))
	}
	if r.Image != "" {
		l.NotActing(r.node.Get("image").Path)
		l.Instead(r.node.Get("image").Path, "the rack brings the server for this type")
	}
	return b.image
}

// addResourceService creates the service that runs a resource. It belongs to the app, not to a release: releases that
// describe it in the same way share its process.
func (l *loader) addResourceService(r *Resource) {
	if !l.runs(r) {
		return
	}
	b, name := resourceTemplates[r.Kind()], r.Name.Service()
	if len(name) > api.NameMax {
		l.Problem(r.node, "resource name %s is longer than %d letters", tree.Short(string(r.Name)),
			api.NameMax-len(api.ResourceName("").Service())).Hint("choose a shorter name")
		return
	}
	cpu, memory, storage := l.option(r, "cpu", resourceCPU), l.option(r, "mem", int64(b.memory/api.MiB)),
		l.option(r, "storage", 0)
	s := Service{node: r.node, Spec: api.ServiceSpec{
		Name: name, Resource: r.Kind(), Image: l.imageOf(r, b), Internal: true,
		Port:    api.Port{Number: b.port, Scheme: api.SchemeTCP},
		Health:  api.Health{TCP: true, Path: "/", Grace: 5 * time.Minute, Interval: time.Second, Timeout: 3 * time.Second},
		Timeout: time.Minute, Grace: 2 * time.Minute, Maximum: 100, Singleton: true, Priority: 60,
		Scale: api.Scale{Count: 1, Min: 1, Max: 1, Ask: api.Amount{
			CPU: api.MilliCPU(cpu), Memory: api.Bytes(memory) * api.MiB, Disk: api.Bytes(storage) * api.GiB,
		}},
	}}
	if b.data != "" {
		s.Spec.Volumes, s.Spec.Backups = []api.Volume{{Name: "data", Path: b.data}}, l.backups(r)
		s.Spec.BackupSchedule, s.Spec.History = l.backupSchedule(r), l.history(r)
	}
	s.Spec.Copies = l.copies(r)
	s.Spec.Strict = l.strict(r, s.Spec.Copies)
	if limit := l.memoryLimit(r, memory); limit > memory {
		s.Spec.Scale.MemoryLimit, memory = api.Bytes(limit)*api.MiB, limit
	}
	password := l.options.Passwords[r.Name]
	if b.env != nil {
		s.Env = b.env(password)
	}
	if b.command != nil {
		s.Command = b.command(password, memory)
	}
	r.URL, r.Service = b.url(string(name), password), &s
	l.login(r, b, password)
	s.Command = l.withArguments(r, b, l.withSettings(r, b, s.Command))
	l.appRole(r)
	l.checkDurable(r)
	l.serverEnvironment(r)
	s.Spec.Environment = sortedKeys(s.Env)
	switch r.Kind() {
	case api.TypeBucket:
		s.Spec.BackupSchedule = "" // volumes have none
		l.publish(r, password)
	case api.TypeMailbox:
		l.keepMailbox(r)
	case "mongodb":
		awaitPrimary(&s)
	}
}

// memoryLimit returns how much memory a resource may use, in MB. memory is what it reserves.
func (l *loader) memoryLimit(r *Resource, memory int64) int64 {
	limit := l.option(r, "limit", memory)
	if limit < memory {
		l.Problem(r.node.Get("options", "limit"), "resource %s: its limit is less than the %d MB that it reserves",
			tree.Short(string(r.Name)), memory).Hint("raise limit, or lower mem")
	}
	return limit
}

// option reads an option that must be a positive number.
func (l *loader) option(r *Resource, name string, otherwise int64) int64 {
	text := r.Options[name]
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseInt(withoutUnit(name, text), 10, 32)
	if err != nil || n <= 0 {
		units := map[string]string{"cpu": "thousandths of a core", "mem": "MB", "limit": "MB", "storage": "GB"}
		l.Problem(r.node.Get("options", name), "resource %s: %s must be a whole number of %s",
			tree.Short(string(r.Name)), name, units[name])
		return otherwise
	}
	return n
}

// withoutUnit turns the value of an option, such as 1GB or 0.5, into a number of the unit that the option has.
func withoutUnit(option, text string) string {
	unit := api.MiB
	if option == "storage" {
		unit = api.GiB
	}
	if cpu, err := api.ParseCPU(text); option == "cpu" && err == nil {
		return strconv.FormatInt(int64(cpu), 10)
	}
	if size, err := api.ParseSize(text, 0); option != "cpu" && err == nil && size%unit == 0 {
		return strconv.FormatInt(int64(size/unit), 10)
	}
	return text
}

// checkOptions reports the options that have no effect.
func (l *loader) checkOptions(r *Resource) {
	for _, f := range r.node.Get("options").Entries() {
		if r.Managed != "" || r.As != "" || r.Service != nil && slices.Contains(optionsOf(r.Kind()), f.Name) ||
			r.Drain != nil && syslog.IsOption(f.Name) {
			continue
		}
		if found := api.Nearest(f.Name, optionsOf(r.Kind())); r.Service != nil && found != "" {
			l.Warn(f.Value, "resource %s has the unknown option %s; did you mean %q?", tree.Short(string(r.Name)), tree.Short(f.Name),
				found)
		}
		if !r.Given {
			l.NotActing(f.Value.Path)
		}
	}
}
