package detect

import "strings"

// railway reads a railway.json or railway.toml.
func railway(e *elsewhere, s *setting) {
	s.skip("$schema", "build.builder", "build.watchPatterns", "deploy.restartPolicyMaxRetries",
		"deploy.healthcheckTimeout", "deploy.sleepApplication", "deploy.runtime")
	e.docker, e.build.Dockerfile = true, s.text("build", "dockerfilePath")
	web := e.service("web")
	web.Command, web.Count = s.text("deploy", "startCommand"), find(`^(\d+)$`, s.text("deploy", "numReplicas"))
	web.Direct = web.Command != ""
	e.health, e.release = s.text("deploy", "healthcheckPath"), strings.Join(s.texts("deploy", "preDeployCommand"), " && ")
	if !e.earlier {
		e.buildCommand = s.text("build", "buildCommand")
		if schedule := s.text("deploy", "cronSchedule"); schedule != "" { // Railway skips a run while the last one goes on
			e.scheduled, e.timers = true, []Timer{{Name: "cron", Schedule: schedule, Concurrency: "Forbid"}}
		}
	}
	if e.scheduled || !strings.EqualFold(s.peek("deploy", "restartPolicyType"), "never") { // a service always restarts
		s.skip("deploy.restartPolicyType")
	}
}
