package detect

import (
	"cmp"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// fly reads a fly.toml.
func fly(e *elsewhere, s *setting) {
	e.docker = true
	s.skip("app", "primary_region", "console_command", "swap_size_mb", "experimental.auto_rollback", "deploy.strategy",
		"build.builder", "build.buildpacks")
	e.build = Build{Dockerfile: s.text("build", "dockerfile"), Target: s.text("build", "build-target")}
	for _, arg := range s.all("build", "args") {
		e.build.Args = append(e.build.Args, arg.key+"="+literal(arg.text()))
	}
	e.release = s.text("deploy", "release_command")
	for _, v := range s.all("env") {
		e.setEnv(v.key, v.text())
	}
	servers := append(s.list("http_service"), s.list("services")...)
	web := "app" // the process that gets the requests
	if len(servers) > 0 {
		web = flyServer(e, servers[0])
	}
	if s.at("processes", web) == nil && s.at("processes", "web") != nil {
		web = "web"
	}
	named := func(process string) *Service { return e.service(cmp.Or(when(process == web, "web"), process)) }
	entry, command := s.command("experimental", "entrypoint"), s.command("experimental", "cmd")
	named(web).Command, named(web).Direct = strings.TrimSpace(entry+" "+command), entry != ""
	for _, p := range s.all("processes") {
		if p.key != "" && p.scalar != "" {
			named(p.key).Command = p.text()
			if entry != "" && !e.earlier {
				named(p.key).Command, named(p.key).Direct = entry+" "+p.text(), true
			}
		}
	}
	e.withoutWeb = len(servers) == 0 && len(e.services) > 1 && e.command("web") == ""
	for _, m := range s.list("mounts") {
		flyMount(e, m, web, named)
	}
	for _, service := range e.services {
		service.Signal, service.Grace = s.text("kill_signal"), seconds(s.at("kill_timeout"))
		for _, vm := range slices.Concat(s.list("vm"), s.list("compute")) {
			vm.skip("cpu_kind", "cpus")
			only := vm.texts("processes")
			if len(only) == 0 || slices.ContainsFunc(only, func(p string) bool { return named(p) == service }) {
				service.Memory = cmp.Or(megabytes(vm.at("memory")), megabytes(vm.at("memory_mb")))
			}
		}
	}
}

// flyServer reads the service of a fly.toml that gets the requests, and returns its process.
func flyServer(e *elsewhere, s *setting) (process string) {
	e.port = portIn(`^(\d+)$`, s.text("internal_port"))
	s.skip("protocol", "force_https", "auto_stop_machines", "auto_start_machines", "min_machines_running",
		"concurrency", "tcp_checks")
	for _, p := range s.list("ports") {
		if p.peek("port") == "80" || p.peek("port") == "443" {
			p.take()
		}
	}
	for _, c := range append(s.list("checks"), s.list("http_checks")...) {
		if e.health == "" {
			e.health = c.text("path")
			c.skip("interval", "timeout", "grace_period", "method", "protocol", "tls_skip_verify", "restart_limit")
		}
	}
	processes := s.list("processes") // only the first one gets requests, and the others are named
	return cmp.Or(cmp.Or(processes...).text(), "app")
}

func flyMount(e *elsewhere, m *setting, web string, named func(process string) *Service) {
	if !path.IsAbs(m.peek("destination")) {
		return
	}
	v := cmp.Or(Name(m.text("source")), "data") + ":" + path.Clean(m.text("destination"))
	m.skip("initial_size")
	processes := m.texts("processes")
	if len(processes) == 0 || e.earlier {
		processes = []string{cmp.Or(append(processes, web)...)}
	}
	for _, process := range processes {
		if process == web {
			e.volumes = append(e.volumes, v)
		} else {
			named(process).Volumes = append(named(process).Volumes, v)
		}
	}
}

// seconds takes a number of seconds, or a time such as 2m; 0 if it is neither.
func seconds(s *setting) int {
	d, err := time.ParseDuration(s.peek() + when(matches(`^\d+$`, s.peek()), "s"))
	if err != nil || d <= 0 || d > 24*time.Hour {
		return 0
	}
	s.take()
	return int(math.Ceil(d.Seconds()))
}

// megabytes takes a size such as 512, 512mb or 2gb; 0 if it is none.
func megabytes(s *setting) int {
	n, err := strconv.ParseFloat(find(`(?i)^([\d.]{1,6}) ?(?:[mg]i?b?)?$`, s.peek()), 64)
	if err != nil {
		return 0
	}
	s.take()
	if strings.ContainsAny(s.peek(), "gG") {
		n *= 1024
	}
	return int(n)
}
