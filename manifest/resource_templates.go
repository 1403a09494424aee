package manifest

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/manifest/internal/tree"
	"slipway/manifest/syslog"
)

// resourceCPU is the default CPU request of a resource, in thousandths of a core.
const resourceCPU = 100

// engine returns the engine of the type that the rack runs for a resource. It can do nothing if there is none.
func (r *Resource) engine() *engines.Engine { return engines.Of(r.Kind()) }

// optionsOf returns the options of a type that the rack runs.
func optionsOf(kind string) []string { return engines.Of(kind).Options }

// runs reports whether the rack runs a resource, or keeps its mailbox ready.
func (l *loader) runs(r *Resource) bool {
	_, known := engines.ByType(r.Kind())
	return known && (!r.Given || r.Kind() == api.TypeMailbox) && r.Managed == "" && l.hasImage(r)
}

// hasImage reports whether the rack has the image of a resource, or can get it.
func (l *loader) hasImage(r *Resource) bool {
	return l.options.Outside == nil || l.options.PullsImages || !l.options.Outside(r.Name)
}

// imageOf returns the image of a resource.
func (l *loader) imageOf(r *Resource, b *engines.Engine) string {
	switch {
	case !b.BuiltIn() && r.version() != "":
		return cmp.Or(r.Image, b.Image+":"+r.version())
	case !b.BuiltIn():
		return cmp.Or(r.Image, l.defaultImage(r.StoredName().Service(), b.Image, l.defaultTag(r, b)))
	case r.Image != "":
		l.NotActing(r.node.Get("image").Path)
		l.Instead(r.node.Get("image").Path, "the rack brings the server for this type")
	}
	return b.Image
}

// addResourceService creates the service that runs a resource. It belongs to the app, not to a release: releases that
// describe it in the same way share its process.
func (l *loader) addResourceService(r *Resource) {
	if !l.runs(r) {
		return
	}
	b, name := r.engine(), r.StoredName().Service()
	if len(name) > api.NameMax {
		l.Problem(r.node, "resource name %s is longer than %d letters", tree.Short(string(r.Name)),
			api.NameMax-len(api.ResourceName("").Service())).Hint("choose a shorter name")
		return
	}
	cpu, memory, storage := l.option(r, "cpu", resourceCPU), l.option(r, "mem", int64(b.Memory/api.MiB)),
		l.option(r, "storage", 0)
	s := Service{node: r.node, Spec: api.ServiceSpec{
		Name: name, Resource: r.Kind(), Image: l.imageOf(r, b), Internal: true,
		Port:    api.Port{Number: b.Port, Scheme: api.SchemeTCP},
		Health:  api.Health{TCP: true, Path: "/", Grace: 5 * time.Minute, Interval: time.Second, Timeout: 3 * time.Second},
		Timeout: time.Minute, Grace: 2 * time.Minute, Maximum: 100, Singleton: true, Priority: 60,
		Scale: api.Scale{Count: 1, Min: 1, Max: 1, Ask: api.Amount{
			CPU: api.MilliCPU(cpu), Memory: api.Bytes(memory) * api.MiB, Disk: api.Bytes(storage) * api.GiB,
		}},
	}}
	if b.Stores() {
		s.Spec.Volumes, s.Spec.Backups = []api.Volume{{Name: "data", Path: b.Data}}, l.backups(r)
		s.Spec.BackupSchedule, s.Spec.History = l.backupSchedule(r), l.history(r)
	}
	s.Spec.Copies = l.copies(r)
	s.Spec.Strict = l.strict(r, s.Spec.Copies)
	if limit := l.memoryLimit(r, memory); limit > memory {
		s.Spec.Scale.MemoryLimit, memory = api.Bytes(limit)*api.MiB, limit
	}
	password := l.options.Passwords[r.StoredName()]
	if b.Env != nil {
		s.Env = b.Env(password)
	}
	if b.Command != nil {
		s.Command = b.Command(password, memory)
	}
	r.URL, r.Service = b.URL(string(name), password), &s
	l.login(r, b, password)
	s.Command = l.withArguments(r, b, l.withSettings(r, b, s.Command))
	l.appRole(r)
	l.checkDurable(r)
	l.serverEnvironment(r)
	s.Spec.Environment = sortedKeys(s.Env)
	switch r.Kind() {
	case api.TypeBucket:
		l.publish(r, password)
	case api.TypeMailbox:
		l.keepMailbox(r)
	}
	awaitStart(&s, b.Started)
}

// awaitStart keeps a server from being healthy until a command has succeeded, if there is one.
func awaitStart(s *Service, command []string) {
	if len(command) == 0 {
		return
	}
	s.Spec.Startup = &api.Probe{Command: true, Interval: time.Second, Timeout: 10 * time.Second, SuccessThreshold: 1,
		FailureThreshold: 3600}
	s.Moments = map[api.Moment][]string{api.MomentStartup: slices.Clone(command)}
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
				found).Slip = api.Slip(f.Name, optionsOf(r.Kind())) != ""
		}
		if !r.Given {
			l.NotActing(f.Value.Path)
		}
	}
}
