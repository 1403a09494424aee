package compose

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// verdict is what becomes of a key.
type verdict struct {
	kind verdictKind
	text string // why, and what to do
}

type verdictKind int

const (
	taken    verdictKind = iota + 1 // with all below it; the code that reads it may still refuse a value
	opened                          // the keys below it have verdicts of their own
	noEffect                        // named in a note
	refused
)

const (
	ofTheHost = "a process gets nothing of its node"
	ownLimits = "a rack limits only cpus and memory"
	ownOwner  = "each user can read the file"
)

// verdicts has each key of the Compose specification. S stands for a service, and * for any name.
var verdicts = sync.OnceValue(func() map[string]verdict {
	all := map[string]verdict{}
	add := func(kind verdictKind, text, keys string) {
		for key := range strings.FieldsSeq(keys) {
			all[strings.Replace(key, "S.", "services.*.", 1)] = verdict{kind, text}
		}
	}
	add(opened, "", `services services.* networks networks.* volumes volumes.* secrets secrets.* configs configs.*
		S.build S.configs S.secrets S.deploy S.deploy.resources S.deploy.resources.limits S.deploy.resources.reservations
		S.deploy.restart_policy S.networks S.networks.* S.volumes S.volumes.volume S.volumes.tmpfs S.post_start S.pre_stop
		S.build.secrets`)
	add(taken, "", `version name include
		networks.*.name networks.*.driver networks.*.external networks.*.internal networks.*.attachable
		volumes.*.name volumes.*.driver volumes.*.driver_opts volumes.*.external
		secrets.*.name secrets.*.environment secrets.*.file secrets.*.external
		configs.*.name configs.*.content configs.*.environment configs.*.file configs.*.external
		S.build.context S.build.dockerfile S.build.args S.build.target S.cap_add S.cap_drop S.command S.container_name
		S.configs.source S.configs.target S.configs.mode S.secrets.source S.secrets.target S.cpus
		S.depends_on S.deploy.mode
		S.deploy.replicas S.deploy.resources.limits.cpus S.deploy.resources.limits.memory
		S.deploy.resources.reservations.cpus S.deploy.resources.reservations.memory S.deploy.resources.reservations.devices
		S.deploy.restart_policy.condition S.dns S.dns_opt S.dns_search S.domainname S.entrypoint S.env_file S.environment
		S.expose S.extends S.extra_hosts S.gpus S.healthcheck S.hostname S.image S.init S.links S.mem_limit
		S.mem_reservation S.network_mode S.networks.*.aliases S.ipc S.pid S.uts S.cgroup S.ports S.post_start.command
		S.pre_stop.command S.privileged S.profiles S.read_only S.restart S.scale S.security_opt S.shm_size S.stdin_open
		S.stop_grace_period S.stop_signal S.sysctls S.tmpfs S.tty S.ulimits S.user S.volumes.type S.volumes.source
		S.volumes.target S.volumes.read_only S.volumes.consistency S.volumes.bind S.volumes.volume.subpath
		S.volumes.tmpfs.size S.volumes_from S.working_dir S.build.additional_contexts S.build.secrets.source
		S.build.secrets.target`)
	add(taken, "", `S.labels S.label_file S.deploy.labels`) // see guardOf
	add(noEffect, "no program on a rack reads them", `S.annotations S.build.labels S.volumes.volume.labels
		networks.*.labels volumes.*.labels secrets.*.labels configs.*.labels`)
	add(noEffect, "the rack keeps the logs, see: slipway logs", `S.logging S.attach`)
	add(noEffect, "each deployment looks the image up, for the platform of the nodes",
		`S.pull_policy S.pull_refresh_after S.platform S.build.pull S.build.platforms`)
	add(noEffect, "the rack builds and stores images in its own way",
		`S.build.cache_from S.build.cache_to S.build.no_cache S.build.no_cache_filter S.build.network S.build.provenance
		S.build.sbom S.build.shm_size S.build.extra_hosts S.build.isolation S.build.tags S.build.ulimits`)
	add(noEffect, ownLimits, `S.blkio_config S.cgroup_parent S.cpu_count S.cpu_percent S.cpu_shares S.cpu_quota
		S.cpu_period S.cpu_rt_period S.cpu_rt_runtime S.cpuset S.mem_swappiness S.memswap_limit S.oom_kill_disable
		S.oom_score_adj S.pids_limit S.storage_opt S.deploy.resources.limits.pids
		S.deploy.resources.reservations.generic_resources`)
	add(noEffect, "the rack chooses addresses; services reach each other by name",
		`S.mac_address S.networks.*.interface_name S.networks.*.ipv4_address S.networks.*.ipv6_address
		S.networks.*.link_local_ips S.networks.*.mac_address S.networks.*.driver_opts S.networks.*.priority
		S.networks.*.gw_priority S.networks.*.use_service_name_alias S.deploy.endpoint_mode networks.*.driver_opts
		networks.*.ipam networks.*.enable_ipv4 networks.*.enable_ipv6`)
	add(noEffect, "the rack places, replaces and rolls back copies by its own rules",
		`S.deploy.rollback_config S.deploy.update_config S.deploy.placement S.deploy.restart_policy.delay
		S.deploy.restart_policy.max_attempts S.deploy.restart_policy.window`)
	add(noEffect, ownOwner, `S.configs.uid S.configs.gid S.secrets.uid S.secrets.gid S.secrets.mode
		S.volumes.tmpfs.mode`)
	add(noEffect, "a process has the groups and the umask of its image", `S.group_add S.umask`)
	add(noEffect, "all processes run in the same kind of container", `S.isolation S.userns_mode`)
	add(noEffect, "a new volume gets the files that the image has there", `S.volumes.volume.nocopy`)
	add(noEffect, "slipway start finds changed files by itself", `S.develop`)
	add(noEffect, "a service of another app has the name SERVICE.APP", `S.external_links`)
	add(refused, ofTheHost, `S.devices S.device_cgroup_rules S.use_api_socket S.credential_spec S.build.ssh
		S.build.privileged S.build.entitlements`)
	add(refused, "a rack has one runtime; for a GPU, write gpus", `S.runtime`)
	add(refused, "a build has a Dockerfile in the source", `S.build.dockerfile_inline`)
	add(noEffect, "the Dockerfile says who owns a secret, in its RUN --mount",
		`S.build.secrets.uid S.build.secrets.gid S.build.secrets.mode`)
	add(refused, "a rack has no plugins of Docker", `models S.models S.provider secrets.*.driver secrets.*.driver_opts
		secrets.*.template_driver configs.*.template_driver`)
	add(refused, "a rack mounts no images; copy the files in a Dockerfile", `S.volumes.image`)
	add(refused, "write timers under "+extension+" instead", `jobs`)
	add(refused, "write a service that this one waits for with service_completed_successfully instead", `S.pre_start`)
	add(refused, "such a command runs with the user, the directory and the variables of its service",
		`S.post_start.user S.post_start.privileged S.post_start.working_dir S.post_start.environment S.pre_stop.user
		S.pre_stop.privileged S.pre_stop.working_dir S.pre_stop.environment`)
	return all
})

// notForResources are the keys that are taken for a service, and have no effect if it becomes a resource.
var notForResources = strings.Fields(`cap_add cap_drop depends_on dns dns_opt dns_search domainname extra_hosts
	healthcheck init read_only security_opt shm_size stdin_open stop_grace_period stop_signal sysctls tmpfs tty ulimits
	user working_dir cpus gpus`)

// checkKeys reports the keys that are refused, and those without effect.
func (c *converter) checkKeys(model map[string]any) {
	model = maps.Clone(model)
	services, _ := model["services"].(map[string]any)
	services = maps.Clone(services)
	maps.DeleteFunc(services, func(name string, _ any) bool { return !hasKey(c.names, name) })
	for name := range c.project.DisabledServices {
		if keys, ok := services[name].(map[string]any); ok { // see addBase
			services[name] = map[string]any{"build": keys["build"]}
		}
	}
	model["services"] = services

	idle := idleKeys{}
	c.walk(model, "", nil, idle)
	for _, s := range c.services {
		if keys, _ := services[s.Name].(map[string]any); c.databases[s.Name] != nil {
			findIdleInResource(s, keys, idle)
		} else {
			c.findIdleValues(s, idle)
		}
	}
	for _, why := range sortedKeys(idle) {
		var keys, owners []string
		for _, path := range idle[why] {
			keys, owners = append(keys, strings.Join(path[2:], ".")), append(owners, path[1])
		}
		c.note(c.at(idle[why][0]...), "no effect: %s (of %s); %s", list(keys), list(owners), why)
	}
}

// walk finds the verdict of each key below a value. pattern is its path as verdicts has it.
func (c *converter) walk(value any, pattern string, path []string, idle idleKeys) {
	items, _ := value.([]any)
	for _, item := range items {
		c.walk(item, pattern, path, idle)
	}
	keys, _ := value.(map[string]any)
	for _, key := range sortedKeys(keys) {
		below, at := pattern+key, append(slices.Clone(path), key)
		if hasKey(verdicts(), pattern+"*") {
			below = pattern + "*"
		}
		switch v := verdicts()[below]; {
		case empty(keys[key]), strings.HasPrefix(key, "#"): // the library has moved the keys with x- there
		case v.kind == opened:
			c.walk(keys[key], below+".", at, idle)
		case v.kind == noEffect:
			idle[v.text] = append(idle[v.text], at)
		case v.kind == refused && len(at) > 2 && at[0] == "services":
			c.refuse(at[1], at[2:], strings.Join(at[2:], "."), v.text)
		case v.kind == refused:
			c.problem(c.at(at...), "%s cannot be kept: %s", strings.Join(at, "."), v.text)
		}
	}
}

func empty(value any) bool {
	switch v := value.(type) {
	case []any:
		return len(v) == 0
	case map[string]any:
		return len(v) == 0
	}
	return value == nil || value == false || value == ""
}

// refuse reports what a service cannot have. path leads to it from the service.
func (c *converter) refuse(service string, path []string, what, why string) {
	c.problem(c.in(service, path...), "service %s: %s cannot be kept: %s. If the service works without it, write this "+
		"into %s: services: {%s: {%s: %s}}", service, what, why, c.overrideName(), service, path[0], undo(path[0]))
}

// undo returns the value that takes a key back in an override file.
func undo(key string) string {
	switch key {
	case "volumes", "ports", "cap_add", "security_opt", "extra_hosts", "post_start", "pre_stop":
		return "!override [the other entries]"
	case "build", "deploy":
		return "!override {the other keys}"
	}
	return "!reset null"
}

func (c *converter) overrideName() string {
	if chosen, _ := c.vars.peek("COMPOSE_FILE"); chosen != "" || c.options.File != "" {
		return "a further file in COMPOSE_FILE"
	}
	if name := firstIn(c.root, overrideNames); name != "" {
		return name
	}
	return "compose.override.yaml"
}
