package detect

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// elsewhere is what the settings for another platform say about an app.
type elsewhere struct {
	file      string
	port      int
	health    string
	release   string
	processes map[string]string // commands by name; that of web is "" if the image has it
	volumes   []string          // of web
	env       map[string]string // "" for what the user has to set
	timers    []Timer
	needs     []string // types of databases and caches
	rest      []string // what has no counterpart here
}

// take adds the settings for another platform to the proposal. What the app itself says comes first.
func (l *detector) take(e *elsewhere) error {
	web := &l.Services[0]
	if web.Port == 0 && e.port != 0 {
		web.Port = e.port
		l.decide(fmt.Sprintf("port %d", e.port), e.file)
	}
	if web.Health == "" && e.health != "" && e.health != "/" {
		web.Health = e.health
		l.decide("health check "+e.health, e.file)
	}
	if e.release != "" {
		web.Release = e.release
		l.decide(e.release+" before each deployment", e.file)
	}
	for _, v := range e.volumes {
		web.Volumes = append(web.Volumes, v)
		l.decide("volume "+v, e.file)
	}
	for _, name := range slices.Sorted(maps.Keys(e.processes)) {
		if err := l.process(name, e.processes[name], e.file); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(e.env)) {
		value := e.env[key]
		if key == "PORT" || key == "DATABASE_URL" || key == "REDIS_URL" {
			continue // the rack sets them
		}
		if value != "" {
			key += "=" + value
		} else {
			l.check("set a value before you deploy: slipway env set %s=...", key)
		}
		l.Environment = append(l.Environment, key)
	}
	for _, t := range e.timers {
		l.Timers = append(l.Timers, t)
		l.decide("timer "+t.Name, e.file)
	}
	for _, kind := range e.needs {
		l.need(kind, e.file)
	}
	if len(e.rest) > 0 {
		slices.Sort(e.rest)
		l.check("slipway.yml has no counterpart for these parts of %s: %s", e.file, strings.Join(e.rest, ", "))
	}
	return nil
}

// process adds a service, or the command of web. A framework's own proposal for a service of this name gives way.
func (l *detector) process(name, command, from string) error {
	at := slices.IndexFunc(l.Services, func(s Service) bool { return s.Name == name })
	switch {
	case name == "web" && command == "":
		return nil
	case name == "web" && l.Dockerfile != "":
		if !l.serve(command) {
			l.check("the image has a server of its own, so the command of web in %s is not used: %s", from, command)
			return nil
		}
	case at >= 0:
		l.Services[at].Command = command
	default:
		if err := api.CheckName("service", name); err != nil {
			return err
		}
		l.Services = append(l.Services, Service{Name: name, Command: command})
	}
	l.decide(name+": "+command, from)
	return nil
}

// serve replaces the command of the image. It returns false if the last stage leaves that to its base, which is a web
// server and has none of the programs of the app. An earlier stage can have a command for development.
func (l *detector) serve(command string) bool {
	at := strings.LastIndex(strings.TrimSuffix(l.Dockerfile, "\n"), "\n") + 1
	if !strings.HasPrefix(l.Dockerfile[at:], "CMD ") {
		return false
	}
	l.Dockerfile = l.Dockerfile[:at] + "CMD " + words(command) + "\n"
	return true
}

// fly takes over the settings for Fly.io.
func (l *detector) fly() error {
	type service struct {
		InternalPort int                     `toml:"internal_port"`
		Checks       []struct{ Path string } `toml:"checks"`
		HTTPChecks   []struct{ Path string } `toml:"http_checks"`
	}
	var f struct {
		Env       map[string]any
		Processes map[string]string
		Deploy    struct {
			ReleaseCommand string `toml:"release_command"`
		}
		HTTP     service `toml:"http_service"`
		Services []service
		Mounts   any // one, or a list of them
		Statics  any
	}
	text := l.read("fly.toml")
	if text == "" {
		return nil
	}
	if err := toml.Unmarshal([]byte(text), &f); err != nil {
		return api.Errorf(api.CodeInvalid, "fly.toml: %w", err)
	}
	e := &elsewhere{file: "fly.toml", release: f.Deploy.ReleaseCommand, processes: map[string]string{}, env: values(f.Env)}
	for _, s := range append([]service{f.HTTP}, f.Services...) {
		if e.port == 0 {
			e.port = s.InternalPort
		}
		for _, c := range append(s.Checks, s.HTTPChecks...) {
			e.health = c.Path
		}
	}
	for name, command := range f.Processes {
		if name == "app" {
			name = "web"
		}
		e.processes[name] = command
	}
	for _, m := range mounts(f.Mounts) {
		e.volumes = append(e.volumes, serviceName(m.Source)+":"+m.Destination)
	}
	if f.Statics != nil {
		e.rest = append(e.rest, "statics")
	}
	return l.take(e)
}

// mount is a volume of fly.toml.
type mount struct{ Source, Destination string }

// mounts reads one mount or a list of them.
func mounts(from any) []mount {
	var one mount
	var list []mount
	text, _ := json.Marshal(from) // what TOML can say, JSON can
	if json.Unmarshal(text, &one) == nil && one.Source != "" {
		return []mount{one}
	}
	_ = json.Unmarshal(text, &list) // anything else has no volume
	return list
}

// heroku takes over what an app.json says besides the Procfile.
func (l *detector) heroku() error {
	var f struct {
		Env     map[string]any
		Addons  []any
		Scripts map[string]string
	}
	text := l.read("app.json")
	if text == "" || strings.Contains(text, `"expo"`) { // apps for phones have a file of this name too
		return nil
	}
	if err := json.Unmarshal([]byte(text), &f); err != nil {
		return api.Errorf(api.CodeInvalid, "app.json: %w", err)
	}
	e := &elsewhere{file: "app.json", env: map[string]string{}}
	for key, v := range f.Env {
		if details, ok := v.(map[string]any); ok {
			if details["required"] == false && details["value"] == nil {
				continue
			}
			v = details["value"]
		}
		e.env[key] = value(v)
	}
	for _, a := range f.Addons {
		if details, ok := a.(map[string]any); ok {
			a = details["plan"]
		}
		name, _, _ := strings.Cut(value(a), ":")
		if kind := addons[name]; kind != "" {
			e.needs = append(e.needs, kind)
		} else {
			e.rest = append(e.rest, "the add-on "+name)
		}
	}
	for name := range f.Scripts {
		e.rest = append(e.rest, "the script "+name)
	}
	return l.take(e)
}

// addons are the databases and caches of Heroku.
var addons = map[string]string{
	"heroku-postgresql": "postgres", "heroku-redis": "redis", "heroku-key-value-store": "redis",
	"jawsdb": "mysql", "cleardb": "mysql", "rediscloud": "redis", "memcachier": "memcached", "memcachedcloud": "memcached",
}

// renderService is a service of render.yaml.
type renderService struct {
	Type, Name, Schedule string
	Start                string `yaml:"startCommand"`
	Docker               string `yaml:"dockerCommand"`
	Before               string `yaml:"preDeployCommand"`
	Health               string `yaml:"healthCheckPath"`
	Disk                 *struct {
		Name string
		Path string `yaml:"mountPath"`
	}
	Env []struct {
		Key      string
		Value    any
		Database any `yaml:"fromDatabase"`
		Service  any `yaml:"fromService"`
	} `yaml:"envVars"`
}

// render takes over the settings for Render.
func (l *detector) render() error {
	var f struct {
		Services  []renderService
		Databases []any
	}
	text := l.read("render.yaml")
	if text == "" {
		return nil
	}
	if err := yaml.Unmarshal([]byte(text), &f); err != nil {
		return api.Errorf(api.CodeInvalid, "render.yaml: %w", err)
	}
	e := &elsewhere{file: "render.yaml", processes: map[string]string{}, env: map[string]string{}}
	if len(f.Databases) > 0 {
		e.needs = append(e.needs, "postgres")
	}
	web := false
	for _, s := range f.Services {
		name, command := serviceName(s.Name), s.Start+s.Docker
		switch {
		case s.Type == "web" && !web:
			web = true
			e.release, e.health, e.processes["web"] = s.Before, s.Health, command
			if s.Disk != nil {
				e.volumes = append(e.volumes, serviceName(s.Disk.Name)+":"+path.Clean(s.Disk.Path))
			}
		case s.Type == "worker" || s.Type == "pserv":
			e.processes[name] = command
		case s.Type == "cron":
			e.timers = append(e.timers, Timer{name, s.Schedule, command})
		case s.Type == "redis" || s.Type == "keyvalue":
			e.needs = append(e.needs, "redis")
		default:
			e.rest = append(e.rest, "the service "+s.Name)
		}
		for _, v := range s.Env {
			if v.Key != "" && v.Database == nil && v.Service == nil {
				e.env[v.Key] = value(v.Value)
			}
		}
	}
	return l.take(e)
}

// serviceName turns the name that something has elsewhere into one for slipway.yml.
func serviceName(name string) string {
	return strings.Trim(regexp.MustCompile(`[^a-z0-9]+`).ReplaceAllString(strings.ToLower(name), "-"), "-")
}

func values(from map[string]any) map[string]string {
	out := map[string]string{}
	for k, v := range from {
		out[k] = value(v)
	}
	return out
}

// value returns a value as text; "" if there is none.
func value(v any) string {
	if v == nil {
		return ""
	}
	return fmt.Sprint(v)
}
