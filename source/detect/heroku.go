package detect

import "strings"

// addons are the databases and caches of Heroku and Scalingo.
var addons = map[string]string{
	"heroku-postgresql": "postgres", "heroku-redis": "redis", "heroku-key-value-store": "redis", "jawsdb": "mysql",
	"jawsdb-maria": "mariadb", "cleardb": "mysql", "rediscloud": "redis", "memcachier": "memcached",
	"memcachedcloud": "memcached", "mongolab": "mongodb",
	"postgresql": "postgres", "mysql": "mysql", "redis": "redis", "mongodb": "mongodb",
}

// dynos have the memory of the sizes of Heroku that have more than a service by default, in MB.
var dynos = map[string]int{"standard-2x": 1024, "performance-m": 2560, "performance-l": 14336}

// heroku reads an app.json.
func heroku(e *elsewhere, s *setting) {
	s.skip("$schema", "name", "description", "repository", "website", "keywords", "logo", "image", "success_url",
		"stack", "environments")
	for _, v := range s.all("env") {
		v.take("description", "required")
		switch {
		case len(v.entries) == 0:
			e.setEnv(v.key, v.text())
		case v.peek("generator") == "secret":
			v.take("generator")
			e.env[v.key] = variable{generated: true, length: 64}
		case v.peek("value") != "":
			e.setEnv(v.key, v.text("value"))
		case v.peek("required") == "false":
			v.skip()
		default:
			v.take("value")
			e.env[v.key] = variable{required: true}
		}
	}
	for _, f := range s.all("formation") {
		service := e.service(f.key)
		service.Count = find(`^(\d+)$`, f.text("quantity")+f.text("amount"))
		if size := strings.ToLower(f.peek("size")); matches(`^(?:free|eco|hobby|basic|standard-1x|s|m)$`, size) ||
			dynos[size] > 0 {
			service.Memory = dynos[strings.ToLower(f.text("size"))]
		}
	}
	for _, b := range s.all("buildpacks") {
		if matches(`^heroku/(?:nodejs|python|ruby|php|go|java|gradle|jvm|dotnet|metrics)$`, b.peek("url")) {
			b.skip()
		}
	}
	herokuAddons(e, s.all("addons"))
}

func herokuAddons(e *elsewhere, list []*setting) {
	for _, a := range list {
		name, _, _ := strings.Cut(strings.TrimPrefix(a.text()+a.text("plan"), "scalingo-"), ":")
		if addons[name] == "" {
			a.take()
			e.rest = append(e.rest, "the add-on "+name)
			continue
		}
		r := Resource{Type: addons[name]}
		if r.Type == "postgres" {
			r.Version = find(`^(\d+)`, a.text("options", "version"))
		}
		e.needs = append(e.needs, r)
	}
}

// herokuDocker reads a heroku.yml.
func herokuDocker(e *elsewhere, s *setting) {
	web := s.at("build", "docker", "web")
	e.docker = web != nil
	s.skip("build.languages")
	e.build = Build{Dockerfile: web.text() + web.text("dockerfile"), Target: web.text("target")}
	for _, arg := range s.all("build", "config") {
		e.build.Args = append(e.build.Args, arg.key+"="+literal(arg.text()))
	}
	for _, p := range s.all("run") {
		e.service(p.key).Command = strings.Join(p.texts("command"), " ") + p.text()
	}
	e.withoutWeb = web == nil && len(e.services) > 0 && s.at("run", "web") == nil
	e.release = strings.Join(s.texts("release", "command"), " ")
	for _, v := range s.all("setup", "config") {
		e.setEnv(v.key, v.text())
	}
	herokuAddons(e, s.all("setup", "addons"))
}
