package nomad

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/values"
	"slipway/source/draft"
)

const (
	// MHzPerCore is the rate at which the CPU of a task becomes a share of a core.
	MHzPerCore = 2000

	// The defaults of Nomad.
	defaultMHz, defaultMemory, defaultKillTimeout = 100, 300, 5

	day = 86400 // seconds
)

// write writes the service of a task, and its job.
func (t *task) write() {
	t.out = t.top.Table("services").Table(t.name)
	t.out.Text("image", t.image())
	t.readEnv()
	t.readTemplates()
	t.writeCommand()
	t.writeContainer()
	t.writeScale()
	t.writePlacement()
	if t.isBatch() {
		t.writeJob()
	} else {
		t.writeNetwork()
		t.writeUpdate()
		t.writeOrder()
	}
	t.writeMounts()
	t.writeEnv()
}

// writeContainer writes the options of docker run.
func (t *task) writeContainer() {
	config, out, network := t.config, t.out, t.group.block("network")
	t.copy(t.node.get("user"), out, "user", func(s string) bool { return s != "" && !strings.ContainsAny(s, " $") })
	t.copy(config.get("work_dir"), out, "workdir", values.CleanAbs)
	t.copy(cmp.Or(config.get("hostname"), network.get("hostname")), out, "hostname", values.LooseHost)
	out.Flag("init", t.flag(config.get("init"))) // images with s6 need PID 1
	for _, key := range []string{"privileged", "tty"} {
		if t.flag(config.get(key)) {
			out.Flag(key, true)
		}
	}
	if out.Has("privileged") {
		config.get("privileged").change("only a rack with --allow-privileged runs it, and slipway apps validate refuses it")
	}
	if t.flag(config.get("readonly_rootfs")) {
		out.Table("securityContext").Flag("readOnlyRootFilesystem", true)
	}
	for _, change := range []string{"add", "drop"} {
		if names := t.texts(config.get("cap_"+change), strings.ToUpper, values.Capability); len(names) > 0 {
			out.Table("securityContext").Table("capabilities").Texts(change, names)
		}
	}
	for _, n := range config.block("sysctl").entries() {
		if n.is(scalar) {
			out.Table("sysctls").Text(n.name, t.spell(t.text(n)))
		}
	}
	for _, n := range config.block("ulimit").entries() {
		if soft, hard, _ := strings.Cut(t.text(n), ":"); n.is(scalar) {
			limit := out.Table("ulimits").Table(n.name)
			limit.Text("soft", t.spell(soft))
			limit.Text("hard", t.spell(cmp.Or(hard, soft)))
		}
	}
	out.Table("termination").Number("grace", t.seconds(t.node.get("kill_timeout"), day, defaultKillTimeout))
	t.copy(t.node.get("kill_signal"), out.Table("termination"), "signal", func(s string) bool {
		_, ok := api.ParseSignal(s)
		return ok
	})
	t.writeResolver(network.block("dns"))
	t.writeLogin(config.block("auth"))
}

// copy writes a text under a key, if it is valid there.
func (t *task) copy(n *node, to *draft.Table, key string, valid func(string) bool) {
	if text := t.fixed(n); n.is(scalar) && valid(text) && !strings.Contains(text, "${") {
		to.Text(key, text)
	} else {
		n.leave("a manifest cannot have this value for %s", key)
	}
}

// texts takes the entries of a list that are valid after a change.
func (t *task) texts(n *node, change func(string) string, valid func(string) bool) (all []string) {
	for _, item := range n.items() {
		if text := change(t.fixed(item)); valid(text) {
			all = append(all, text)
		} else {
			item.leave("a manifest cannot have this value, or so many")
		}
	}
	return all
}

func (t *task) writeResolver(dns *node) {
	upTo := func(most int, valid func(string) bool) func(string) bool {
		return func(s string) bool { most--; return most >= 0 && valid(s) }
	}
	servers := cmp.Or(t.config.get("dns_servers"), dns.get("servers"))
	if all := t.texts(servers, strings.TrimSpace, upTo(2, values.Address)); len(all) > 0 {
		t.out.Table("dnsConfig").Texts("nameservers", all)
		servers.change("the rack answers its own names, and asks these servers for all others")
	}
	searches := cmp.Or(t.config.get("dns_search_domains"), dns.get("searches"))
	if all := t.texts(searches, strings.TrimSpace, upTo(5, values.LooseHost)); len(all) > 0 {
		t.out.Table("dnsConfig").Texts("searches", all)
	}
	for _, n := range t.config.get("extra_hosts").items() {
		if name, address, _ := strings.Cut(t.fixed(n), ":"); values.LooseHost(name) && values.Address(address) {
			t.out.Table("hosts").Text(name, address)
		} else {
			n.leave("it must be NAME:ADDRESS; a process cannot reach its node")
		}
	}
}

// writeLogin writes the login for the registry of the image. A manifest cannot have its password.
func (t *task) writeLogin(auth *node) {
	user, password := auth.get("username"), auth.get("password")
	registry, _, named := strings.Cut(t.image(), "/")
	if !user.is(scalar) || !password.is(scalar) || strings.Contains(t.peek(user)+t.peek(password), "${") || !named {
		auth.leave("give the login to the rack: slipway rack registries add")
		return
	}
	if !strings.ContainsAny(registry, ".:") {
		registry = "docker.io"
	}
	row := t.out.Row("imagePullSecrets")
	row.Text("registry", registry)
	row.Text("username", t.text(user))
	row.Text("passwordEnv", t.need(Variable{"REGISTRY_PASSWORD", "the password under auth", true, t.text(password)}))
	password.change("it is a variable of the app")
}

func (t *task) writeScale() {
	if t.kind == "system" && t.hook != "prestart" {
		t.out.Flag("agent", true)
		t.group.get("count").ignore("each node runs one copy")
	}
	t.group.block("ephemeral_disk") // whose keys have different reasons
	scale, resources := t.out.Table("scale"), t.node.block("resources")
	if t.isBatch() {
		scale.Number("count", 0) // it only describes the tasks of its job
	} else if t.kind == "service" && t.hook != "prestart" {
		scale.Number("count", t.number(t.group.get("count"), 0, values.CountMax, 1))
	}
	cpu := t.number(resources.get("cores"), 0, 1024, 0) * 1000
	if cpu == 0 {
		cpu = (t.number(resources.get("cpu"), 1, 1024*MHzPerCore, defaultMHz)*1000 + MHzPerCore - 1) / MHzPerCore
	} else {
		resources.get("cores").change("the cores are reserved, but not for this process alone")
	}
	memory := t.number(resources.get("memory"), 1, values.MemoryMax, defaultMemory)
	scale.Number("cpu", cpu)
	scale.Number("memory", memory)
	most := cmp.Or(resources.get("memory_max"), t.config.get("memory_hard_limit"))
	if limit := t.number(most, memory, values.MemoryMax, 0); limit > 0 {
		scale.Table("limit").Number("memory", limit)
	}
	for _, device := range resources.all("device") {
		t.writeDevice(device)
	}
}

// writeDevice writes a device whose label is TYPE, VENDOR/TYPE or VENDOR/TYPE/MODEL.
func (t *task) writeDevice(n *node) {
	parts := strings.SplitN(n.label, "/", 3)
	if len(parts) == 1 {
		parts = []string{"", parts[0]}
	}
	if !values.Label(parts[1]) {
		n.leave("its type is no name for a kind of device")
		return
	}
	row := t.out.Row("devices")
	for i, key := range []string{"vendor", "kind", "model"}[:len(parts)] {
		if parts[i] != "" {
			row.Text(key, t.spell(parts[i]))
		}
	}
	row.Number("count", t.number(n.get("count"), 1, 64, 1))
}

func (t *task) writeUpdate() {
	if t.hook == "prestart" {
		return
	}
	if watch := t.seconds(t.setting("update", "min_healthy_time"), 300, -1); watch >= 0 {
		t.out.Table("deployment").Number("watch", max(1, watch))
	}
	if deadline := t.seconds(t.setting("update", "progress_deadline"), day, -1); deadline >= 0 {
		t.out.Table("deployment").Number("progressDeadline", cmp.Or(deadline, day)) // 0 is none
	}
	t.writeMaxParallel()
}

// writeMaxParallel turns the number of copies that are replaced at a time into the percentages of a deployment.
func (t *task) writeMaxParallel() {
	n := t.setting("update", "max_parallel")
	parallel := t.number(n, 0, values.CountMax, -1)
	count := t.number(t.group.get("count"), 0, values.CountMax, 1)
	switch {
	case parallel < 0:
	case t.isBatch():
		n.ignore("tasks are never replaced")
	case t.kind == "system" && parallel == 1:
		t.out.Table("deployment").Number("minimum", 100)
	case t.kind == "system":
		n.change("a deployment begins with one node, and then replaces a quarter of them at a time")
	case parallel > 0 && parallel < count:
		share := (100*parallel + count - 1) / count
		t.out.Table("deployment").Number("minimum", 100-share)
		n.change("at most that many copies are missing during a deployment, and new copies start first where they can")
	default:
		n.ignore("a deployment replaces copies as new ones get healthy")
	}
}

// fitsInit reports whether an init container can do what a prestart task asks for.
func (t *task) fitsInit() bool {
	extra := cmp.Or(t.node.get("user"), t.node.get("volume_mount"), t.config.get("entrypoint"), t.config.get("volumes"),
		t.config.get("mount"), t.config.get("mounts"))
	return extra == nil
}

// writeOrder writes the prestart tasks of a group.
func (t *task) writeOrder() {
	if t.hook == "prestart" {
		t.out.Flag("once", true)
		t.node.change("it is the service %s, which runs once in each deployment, and shares no /alloc", t.name)
		return
	}
	for _, other := range t.group.tasks {
		if other.hook == "prestart" {
			t.out.Table("dependsOn").Text(other.name, "completed")
		}
	}
	first := t.group.init
	if first == nil || t != t.group.tasks[0] {
		return
	}
	first.name, first.out = t.name+"-init", t.out.Table("initContainer")
	first.out.Text("image", first.image())
	first.readEnv()
	first.readTemplates()
	first.writeCommand()
	first.writeMounts()
	first.completeEnv()
	first.node.change("it is the initContainer of %s, and has the variables and the resources of that", t.name)
	for _, name := range sortedKeys(first.env) {
		if own, ok := t.env[name]; ok && own != first.env[name] {
			first.node.change("its %s has the value of the main task", name)
		} else {
			t.env[name] = first.env[name]
		}
	}
}

func sortedKeys[V any](m map[string]V) (keys []string) {
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
