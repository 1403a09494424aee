package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// renderPort is where services of Render listen by default.
const renderPort = 10000

// render reads a render.yaml.
func render(e *elsewhere, s *setting) {
	s.skip("version", "previews", "previewsEnabled")
	for _, group := range s.all("envVarGroups") {
		e.groups = append(e.groups, group.text("name"))
	}
	if projects := s.all("projects"); len(projects) > 0 && s.at("services") == nil {
		if stages := projects[0].all("environments"); len(stages) > 0 {
			at := slices.IndexFunc(stages, func(s *setting) bool { return matches(`(?i)^prod`, s.peek("name")) })
			projects[0].skip("name")
			stages[max(at, 0)].skip("name")
			render(e, stages[max(at, 0)])
		}
	}
	for _, d := range s.all("databases")[:min(1, len(s.all("databases")))] {
		d.skip("name", "databaseName", "user", "plan", "region", "ipAllowList")
		e.needs = append(e.needs, Resource{Type: "postgres", Version: d.text("postgresMajorVersion")})
	}
	for _, group := range s.all("envVarGroups") {
		renderVariables(e, group, nil)
	}
	services := s.all("services")
	isWeb := func(s *setting) bool { return s.peek("type") == "web" && s.peek("runtime")+s.peek("env") != "static" }
	web := slices.IndexFunc(services, isWeb)
	if web >= 0 {
		renderService(e, services[web], e.service("web"))
	}
	for i, service := range services {
		switch kind := service.peek("type"); {
		case i == web:
		case kind == "redis" || kind == "keyvalue":
			service.take("type", "name")
			service.skip("plan", "region", "ipAllowList")
			e.needs = append(e.needs, Resource{Type: "redis"})
		case kind == "cron" && renderCommand(service) != "":
			renderCron(e, service)
		case kind == "worker" && renderCommand(service) != "" && service.at("rootDir") == nil:
			renderService(e, service, e.service(service.peek("name")))
		case kind == "pserv" && renderCommand(service) != "" && service.at("rootDir") == nil:
			to := e.service(service.peek("name"))
			renderService(e, service, to)
			to.Port, to.Private = cmp.Or(commandPort(to.Command), renderPort), true
		default: // another web service may need a password before it is public
			service.take()
			e.rest = append(e.rest, "the service "+service.peek("name"))
		}
	}
	if len(services) > 0 {
		e.withoutWeb = web < 0
	}
	for _, service := range services {
		for _, v := range service.all("envVars") { // a group that is not in the file is in Render's dashboard
			if name := v.peek("fromGroup"); name != "" && !slices.Contains(e.groups, name) {
				e.rest = append(e.rest, "the variables of the group "+name)
			}
		}
	}
}

// renderCron reads a cron job. A timer gets the variables of the app, so its command sets those with another value.
func renderCron(e *elsewhere, s *setting) {
	var job Service
	renderService(e, s, &job)
	t := Timer{Name: cmp.Or(Name(s.peek("name")), "timer"), Schedule: s.text("schedule"), Command: job.Command}
	if e.earlier {
		renderVariables(e, s, nil)
	} else {
		renderVariables(e, s, &job)
		t.Concurrency = "Forbid" // Render never runs a job twice at once
	}
	for _, v := range job.Environment {
		name, value, _ := strings.Cut(strings.ReplaceAll(v, "$${", "${"), "=")
		if _, has := e.env[name]; has {
			t.Command = "export " + commandLine([]string{name + "=" + value}) + "; " + t.Command
		} else {
			e.setEnv(name, value)
		}
	}
	e.timers = append(e.timers, t)
}

func renderCommand(s *setting) string { return s.peek("startCommand") + s.peek("dockerCommand") }

func renderService(e *elsewhere, s *setting, to *Service) {
	s.take("type", "name", "runtime", "env", "startCommand", "dockerCommand")
	s.skip("region", "plan", "autoDeploy", "autoDeployTrigger", "branch", "repo", "buildFilter")
	if !slices.ContainsFunc(stepsOf(s.peek("buildCommand")), func(step string) bool {
		return !matches(installs, step) && !matches(usualBuild+`|^go build [^&;|]*$`, step)
	}) {
		s.skip("buildCommand")
	}
	to.Command = renderCommand(s)
	if to.Name == "" { // a timer
		return
	}
	to.Count, to.Grace = find(`^(\d+)$`, s.text("numInstances")), seconds(s.at("maxShutdownDelaySeconds"))
	var volumes []string
	if path.IsAbs(s.peek("disk", "mountPath")) {
		s.skip("disk.sizeGB")
		volumes = []string{cmp.Or(Name(s.text("disk", "name")), "data") + ":" + path.Clean(s.text("disk", "mountPath"))}
	}
	if to.Name != "web" {
		to.Volumes = volumes
		renderVariables(e, s, to)
		return
	}
	e.docker = s.peek("runtime")+s.peek("env") == "docker"
	e.build.Dockerfile = s.text("dockerfilePath")
	e.release, e.health, e.volumes = s.text("preDeployCommand"), s.text("healthCheckPath"), volumes
	renderVariables(e, s, nil)
}

// renderParts are the variables of a resource for the properties that Render has.
var renderParts = map[string]string{
	"connectionString": "URL", "host": "HOST", "port": "PORT", "user": "USER", "password": "PASS", "database": "NAME",
}

// renderVariables reads the variables of a service or group. With a service, a value that web does not have is its own.
func renderVariables(e *elsewhere, s *setting, own *Service) {
	for _, v := range s.all("envVars") {
		v.take("fromGroup")
		name := v.text("key")
		from := v.at("fromService")
		part := renderParts[v.peek("fromDatabase", "property")+from.peek("property")]
		switch known, has := e.env[name]; {
		case name == "":
		case matches(`^(?:PYTHON|NODE|RUBY|GO|POETRY|BUN|ELIXIR|ERLANG)_VERSION$`, name):
			v.skip()
		case v.at("fromDatabase") != nil && part != "":
			v.take("fromDatabase")
			e.env[name] = variable{value: "${DATABASE_" + part + "}"}
		case matches(`^(?:redis|keyvalue)$`, from.peek("type")) && part != "":
			from.take()
			e.env[name] = variable{value: "${REDIS_" + part + "}"}
		case v.text("generateValue") == "true":
			e.env[name] = variable{generated: true, length: 64}
		case v.at("value") != nil && own != nil && (!has || known.value != v.peek("value")):
			own.Environment = append(own.Environment, name+"="+literal(v.text("value")))
		case v.at("value") != nil:
			e.setEnv(name, v.text("value"))
		case !has && !strings.HasPrefix(name, "RENDER_"):
			v.take("sync")
			e.env[name] = variable{required: true}
		}
	}
}
