package compose

import (
	"cmp"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/source/draft"
)

// service writes a service, but for its published ports.
func (c *converter) service(s types.ServiceConfig) {
	t := c.top.Table("services").Table(c.names[s.Name])
	c.writeImage(t, s)
	if s.Entrypoint != nil {
		t.Texts("entrypoint", c.vars.texts(s.Entrypoint, s.Name, "entrypoint"))
	}
	t.Some("command", c.vars.texts(s.Command, s.Name, "command"))
	if s.Command != nil && len(s.Command) == 0 && len(s.Entrypoint) == 0 {
		c.note(c.in(s.Name, "command"), "service %s: the command is empty, so that of the image runs", s.Name)
	}
	c.writeEnvironment(t, s)
	c.writeOrder(t, s)
	c.writeMounts(t, s)
	c.writeNames(t, s)
	c.writeProcess(t, s)
	c.writeSecurity(t, s)
	c.writeLifecycle(t, s, "post_start", "postStart", s.PostStart)
	c.writeLifecycle(t, s, "pre_stop", "preStop", s.PreStop)
	c.writeScale(t, s)
	if !c.runsOnce(s) {
		c.writeHealth(t, s.HealthCheck, s.Name)
	}
}

// writeImage writes where the image comes from. A service with both image and build is built, as by Compose on a
// machine that has no such image; unless there is nothing to build it from.
func (c *converter) writeImage(t *draft.Table, s types.ServiceConfig) {
	if s.Build == nil { // the image may be one that another service builds
		for _, other := range c.services {
			if other.Build != nil && c.vars.value(other.Image) == c.vars.value(s.Image) {
				s.Build = other.Build
			}
		}
	}
	b := s.Build
	if b == nil || b.DockerfileInline != "" {
		t.Text("image", c.vars.text(s.Image, s.Name, "image"))
		return
	}
	at, dockerfile := c.in(s.Name, "build"), absolute(b.Context, b.Dockerfile)
	context, err := c.inside(b.Context)
	below, _ := filepath.Rel(b.Context, dockerfile) // "" is not local
	switch built := err == nil && !remote(b.Context) && c.has(dockerfile); {
	case !built && s.Image != "":
		c.note(at, "service %s runs its image, because the source has no Dockerfile to build it from", s.Name)
		t.Text("image", c.vars.text(s.Image, s.Name, "image"))
		return
	case remote(b.Context):
		c.problem(at, "service %s: a build cannot come from a URL; clone it into the source, or name an image", s.Name)
	case err != nil:
		c.problem(at, "service %s: build: %v", s.Name, err)
	case !built:
		c.problem(at, "service %s: %s does not exist; correct build, or name an image", s.Name, c.short(dockerfile))
	case !filepath.IsLocal(below):
		c.problem(at, "service %s: %s is outside the context of the build; move it there", s.Name, c.short(dockerfile))
	}
	t = t.Table("build")
	t.Text("path", context)
	if below != "Dockerfile" {
		t.Text("manifest", filepath.ToSlash(below))
	}
	if b.Target != "" {
		t.Text("target", b.Target)
	}
	c.writeBuildInputs(t, s.Name, b)
	c.writeBases(t, b)
}

// writeProcess writes how the process is started and stopped.
func (c *converter) writeProcess(t *draft.Table, s types.ServiceConfig) {
	if user := c.vars.value(s.User); strings.Trim(user, ":") != "" { // ${UID}:${GID} is often empty
		t.Text("user", c.vars.text(s.User, s.Name, "user"))
	}
	if c.vars.value(s.WorkingDir) != "" {
		t.Text("workdir", c.vars.text(s.WorkingDir, s.Name, "workdir"))
	}
	t.Flag("init", s.Init != nil && *s.Init) // the supervisor of many images must be process 1
	if s.Tty || s.StdinOpen {
		t.Flag("tty", true)
	}
	if s.StopSignal != "" {
		t.Table("termination").Text("signal", s.StopSignal)
	}
	t.Table("termination").Number("grace", seconds(s.StopGracePeriod, 10))
	for _, name := range sortedKeys(s.Ulimits) {
		if u := s.Ulimits[name]; u.Soft == 0 && u.Hard == 0 {
			t.Table("ulimits").Number(name, int64(u.Single))
		} else {
			t.Table("ulimits").Table(name).Number("soft", int64(u.Soft))
			t.Table("ulimits").Table(name).Number("hard", int64(u.Hard))
		}
	}
	for _, name := range sortedKeys(s.Sysctls) {
		t.Table("sysctls").Text(name, s.Sysctls[name])
	}
}

// seconds rounds a duration up.
func seconds(d *types.Duration, otherwise int64) int64 {
	if d == nil {
		return otherwise
	}
	return int64(math.Ceil(time.Duration(*d).Seconds()))
}

// writeSecurity writes the privileges, and refuses the namespaces of others.
func (c *converter) writeSecurity(t *draft.Table, s types.ServiceConfig) {
	if s.Privileged {
		t.Flag("privileged", true)
	}
	if s.ReadOnly {
		t.Table("securityContext").Flag("readOnlyRootFilesystem", true)
	}
	add, drop := capabilities(s.CapAdd), capabilities(s.CapDrop)
	for _, name := range []string{"NET_RAW", "MKNOD"} { // ordinary in Docker, and privileges here
		if i := slices.Index(add, name); i >= 0 {
			add = slices.Delete(add, i, i+1)
			c.note(c.in(s.Name, "cap_add"), "service %s does not get the capability %s; ping works without", s.Name, name)
		}
	}
	if !slices.Contains(drop, "ALL") && !slices.Contains(drop, "AUDIT_WRITE") {
		add = appendNew(add, "AUDIT_WRITE") // Docker gives it, and sshd needs it
	}
	if len(add)+len(drop) > 0 {
		t.Table("securityContext").Table("capabilities").Some("add", add)
		t.Table("securityContext").Table("capabilities").Some("drop", drop)
	}
	for _, option := range s.SecurityOpt {
		if value, ok := strings.CutPrefix(option, "no-new-privileges"); ok {
			if blocked, err := strconv.ParseBool(strings.TrimLeft(value, ":=")); err == nil && !blocked {
				t.Table("securityContext").Flag("allowPrivilegeEscalation", true)
			}
			continue
		}
		c.note(c.in(s.Name, "security_opt"), "no effect: security_opt %s (of %s); the rack's own profile applies", option, s.Name)
	}
	c.checkNamespaces(s)
}

func (c *converter) checkNamespaces(s types.ServiceConfig) {
	modes := map[string]string{"network_mode": s.NetworkMode, "pid": s.Pid, "ipc": s.Ipc, "uts": s.Uts, "cgroup": s.Cgroup}
	for _, key := range sortedKeys(modes) {
		switch mode := modes[key]; {
		case mode == "host":
			c.refuse(s.Name, []string{key}, key+": host", ofTheHost)
		case mode == "none" && key == "network_mode":
			c.refuse(s.Name, []string{key}, key+": none", "each process has the network of the rack")
		case strings.Contains(mode, ":"):
			c.refuse(s.Name, []string{key}, key+": "+mode, "each process has namespaces of its own")
		}
	}
}

func capabilities(names []string) (all []string) {
	for _, name := range names {
		all = appendNew(all, strings.TrimPrefix(strings.ToUpper(name), "CAP_"))
	}
	return all
}

// writeLifecycle writes commands that run beside the main one, as one line for a shell.
func (c *converter) writeLifecycle(t *draft.Table, s types.ServiceConfig, key, as string, hooks []types.ServiceHook) {
	var commands []string
	secret := false
	for _, hook := range hooks {
		var words []string
		for _, word := range hook.Command {
			secret = secret || mark.MatchString(word)
			words = append(words, "'"+strings.ReplaceAll(c.vars.value(word), "'", `'\''`)+"'")
		}
		commands = append(commands, strings.Join(words, " "))
	}
	line := strings.Join(commands, " && ")
	if secret {
		line = c.vars.mark(reference{value: line})
	}
	if line != "" {
		t.Table("lifecycle").Text(as, c.vars.text(line, s.Name, key))
	}
}

// writeHealth writes the check: the command of the Compose file, or else that of the image.
func (c *converter) writeHealth(t *draft.Table, h *types.HealthCheckConfig, service string) {
	h = cmp.Or(h, &types.HealthCheckConfig{})
	if h.Disable || len(h.Test) > 0 && h.Test[0] == "NONE" {
		return
	}
	t = t.Table("health")
	var defaults int64 // 0 leaves the image's
	switch {
	case len(h.Test) < 2:
		t.Flag("image", true)
	case h.Test[0] == "CMD":
		t.Texts("command", c.vars.texts(h.Test[1:], service, "check"))
		defaults = 30
	default:
		t.Texts("command", []string{"/bin/sh", "-c", c.vars.text(strings.Join(h.Test[1:], " "), service, "check")})
		defaults = 30
	}
	set := func(key string, value, most int64) {
		if value > 0 {
			t.Number(key, min(value, most))
		}
	}
	set("interval", cmp.Or(seconds(h.Interval, 0), defaults), 3600)
	set("timeout", cmp.Or(seconds(h.Timeout, 0), defaults), 3600)
	if h.StartPeriod != nil || defaults > 0 {
		t.Number("grace", min(seconds(h.StartPeriod, 0), 86400))
	}
	if h.Retries != nil {
		set("retries", int64(min(*h.Retries, 1000)), 1000)
	}
}

var conditions = map[string]string{
	types.ServiceConditionStarted: "started", types.ServiceConditionHealthy: "healthy",
	types.ServiceConditionCompletedSuccessfully: "completed",
}

// writeOrder writes what a service waits for, and whether it runs once.
func (c *converter) writeOrder(t *draft.Table, s types.ServiceConfig) {
	for _, name := range sortedKeys(s.DependsOn) {
		if other, runs := c.project.Services[name]; runs && other.GetScale() > 0 { // else it is not required
			condition := conditions[s.DependsOn[name].Condition]
			if c.databases[name] != nil { // Docker would restart the service until the database answers
				condition = conditions[types.ServiceConditionHealthy]
			}
			t.Table("dependsOn").Text(c.names[name], condition)
		}
	}
	t.Table("docker").Text("restart", string(restartOf(s)))
	switch once := c.runsOnce(s); {
	case once && c.awaited(s, types.ServiceConditionCompletedSuccessfully):
		t.Flag("once", true)
	case once:
		t.Flag("once", true)
		c.note(c.in(s.Name, "restart"), "service %s runs once in each deployment, to its end; if it should keep running, "+
			"give it restart: always", s.Name)
	}
}

// setupName matches the names of services that prepare something and end, or only hold keys for others.
var setupName = pattern.New(`^base$|(^|-)(init|migrat(e|ions?|or)|setup|seed(er)?|bootstrap|create-?buckets?)(-|$)`)

// runsOnce reports whether a service is meant to end. Compose does not need to know, so its files only give hints.
func (c *converter) runsOnce(s types.ServiceConfig) bool {
	if own, ok := s.Extensions[extension].(map[string]any); ok && own["once"] != nil {
		return own["once"] == true
	}
	if c.awaited(s, types.ServiceConditionCompletedSuccessfully) {
		return true
	}
	checked := s.HealthCheck != nil && !s.HealthCheck.Disable && len(s.HealthCheck.Test) > 1
	if checked || len(s.Ports)+len(s.Expose) > 0 || s.GetScale() != 1 || c.awaited(s, types.ServiceConditionHealthy) {
		return false
	}
	name := c.names[s.Name]
	return restartOf(s) != api.RestartAlways && (c.memory.once[name] || setupName.MatchString(name))
}

// restartOf returns the policy of a service.
func restartOf(s types.ServiceConfig) api.Restart {
	policy := s.Restart
	if s.Deploy != nil && s.Deploy.RestartPolicy != nil {
		policy = cmp.Or(s.Deploy.RestartPolicy.Condition, "any")
	}
	switch {
	case strings.HasPrefix(policy, types.RestartPolicyOnFailure):
		return api.RestartOnFailure
	case policy == "", policy == "none", policy == "false", policy == types.RestartPolicyNo:
		return api.RestartNo
	}
	return api.RestartAlways
}

// awaited reports whether another service waits for one with a condition.
func (c *converter) awaited(s types.ServiceConfig, condition string) bool {
	return slices.ContainsFunc(c.services, func(o types.ServiceConfig) bool {
		return o.DependsOn[s.Name].Condition == condition
	})
}

// requestTimeout is how many seconds the router waits for a silent response. Docker has no limit.
const requestTimeout = 3600

// writeDockerDefaults replaces the manifest's defaults where they would surprise an app that is written for Docker.
// Docker never runs a second copy during a deployment, which matters to schedulers.
func (c *converter) writeDockerDefaults(s types.ServiceConfig, hasURL bool) {
	if c.databases[s.Name] != nil || c.runsOnce(s) {
		return
	}
	t := c.top.Table("services").Table(c.names[s.Name])
	own, _ := s.Extensions[extension].(map[string]any)
	switch {
	case hasURL || hasKey(own, "port"):
		t.Number("timeout", requestTimeout)
	case s.GetScale() == 1 && !isGlobal(s) && !hasKey(own, "deployment"):
		t.Table("deployment").Number("minimum", 0)
		t.Table("deployment").Number("maximum", 100)
	}
}

func isGlobal(s types.ServiceConfig) bool { return s.Deploy != nil && s.Deploy.Mode == "global" }
