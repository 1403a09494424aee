package nomad

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api/pattern"
	"slipway/manifest/values"
	"slipway/source/draft"
)

// volume is a volume of the manifest.
type volume struct {
	name  string
	users []*task
}

var (
	ofTheNode = pattern.New(`^/((dev|proc|sys|run|var/run|lib|boot|var/lib/docker)(/|$)|(etc|usr|var/log)?$)|\.sock$`)
	oneFile   = pattern.New(`^/etc/(hosts|passwd|group|machine-id)$|` +
		`\.(conf|cfg|cnf|ini|ya?ml|json|toml|xml|sh|sql|py|php|env|pem|crt|key|txt|hcl|db|sqlite3?)$`)
	forKernel = pattern.New(`^/((dev|proc|sys)(/|$)|$)`)
)

// writeMounts writes the files, the directories and the volumes of a task.
func (t *task) writeMounts() {
	for i := range slices.Backward(t.files) { // the last one for a path wins
		t.mountFile(&t.files[i], t.files[i].path)
	}
	for _, n := range t.config.get("volumes").items() {
		source, rest, _ := strings.Cut(t.fixed(n), ":")
		target, options, _ := strings.Cut(rest, ":")
		t.bind(n, source, target, slices.Contains(strings.Split(options, ","), "ro"))
	}
	for _, n := range slices.Concat(t.config.all("mount"), t.config.all("mounts")) {
		t.mount(n)
	}
	for _, n := range t.node.all("volume_mount") {
		t.mountVolume(n)
	}
	if size := t.number(t.config.get("shm_size"), 1, 1<<40, 0); size > 0 {
		t.emptyDir("shm", "/dev/shm", size)
		if size%(1<<20) != 0 {
			t.config.get("shm_size").change("it is in bytes, and is rounded up to %d MiB", size>>20+1)
		}
	}
	for _, dir := range [][2]string{{"/local", "TASK"}, {"/secrets", "SECRETS"}, {"/alloc", "ALLOC"}} {
		name := "NOMAD_" + dir[1] + "_DIR"
		for _, below := range []string{"", "/data", "/tmp", "/logs"} {
			used := t.mentions(name+below)+t.mentions(name+"}"+below)+t.mentions(dir[0]+below) > t.mentions("/usr"+dir[0])
			if used && (below == "" || dir[0] == "/alloc") && t.claim(dir[0]+below) {
				t.emptyDir(dir[0]+below, dir[0]+below, 0)
			}
		}
	}
}

// claim reports whether something can be mounted at a path, and keeps others from that.
func (t *task) claim(target string) bool {
	if !values.CleanAbs(target) || forKernel.MatchString(target) || strings.ContainsAny(target, "$:") ||
		slices.Contains(t.targets, target) {
		return false
	}
	t.targets = append(t.targets, target)
	return true
}

const badTarget = "its target is taken, or is no path at which a rack mounts"

func (t *task) mountFile(f *file, target string) bool {
	if !t.claim(target) {
		return false
	}
	if f.id == "" {
		f.id = t.free("config", t.name+"-"+path.Base(f.path))
		config := draft.New()
		config.Text("id", f.id)
		config.Lines("value", t.spell(f.content))
		t.top.Add("configs", config.Node)
	}
	row := t.out.Row("configMounts")
	row.Text("id", f.id)
	row.Text("dir", path.Dir(target))
	row.Text("filename", path.Base(target))
	if f.executable {
		row.Flag("executable", true)
	}
	return true
}

// emptyDir mounts a directory that ends with the process. With a size in bytes, it is in memory.
func (t *task) emptyDir(id, target string, size int64) {
	dir := t.out.Row("volumeOptions").Table("emptyDir")
	dir.Text("id", draft.Name(id))
	dir.Text("mountPath", target)
	if size > 0 {
		dir.Text("medium", "Memory")
		dir.Text("sizeLimit", fmt.Sprintf("%dMi", (size+1<<20-1)>>20))
	}
}

func (t *task) mount(n *node) {
	target := path.Clean(t.fixed(n.get("target")))
	switch cmp.Or(t.text(n.get("type")), "volume") {
	case "bind":
		if !t.bind(n, t.fixed(n.get("source")), target, t.flag(n.get("readonly"))) {
			n.get("readonly").ignore("files of templates are read-only, and empty directories are not")
		}
	case "volume":
		source := cmp.Or(t.fixed(n.get("source")), t.name+target)
		t.volume(n, "volume "+source, source, target, t.flag(n.get("readonly")))
	case "tmpfs":
		if !t.claim(target) {
			n.leave(badTarget)
			return
		}
		t.emptyDir(target, target, t.number(n.block("tmpfs_options").get("size"), 1, 1<<40, 64<<20))
	default:
		n.leave("its type must be bind, volume or tmpfs")
	}
}

// bind mounts a path of the node, or of the task's directory, and reports whether that is a volume.
func (t *task) bind(n *node, source, target string, readOnly bool) (isVolume bool) {
	source, target = path.Clean(source), path.Clean(target)
	first, _, _ := strings.Cut(inTask(source)[1:], "/")
	switch inside := slices.Contains([]string{"local", "secrets", "alloc"}, first); {
	case (inside || !path.IsAbs(source)) && t.bindFiles(inTask(source), target):
	case source == "/etc/localtime" || source == "/etc/timezone":
		n.leave("a process does not get the time zone of its node; set TZ")
	case oneFile.MatchString(source):
		n.leave("it is a file that no template has; put it under configs")
	case !path.IsAbs(source) && t.config.get("volume_driver") != nil:
		t.volume(n, "volume "+source, source, target, readOnly)
		return true
	case inside || !path.IsAbs(source) && !strings.HasPrefix(source, "${"):
		if !t.claim(target) {
			n.leave(badTarget)
			break
		}
		t.emptyDir(inTask(source), target, 0)
		n.change("it is an empty directory that ends with the process")
	case ofTheNode.MatchString(source):
		n.leave("a process cannot reach the files, sockets and devices of its node")
	default:
		t.volume(n, "path "+source, path.Base(source), target, readOnly)
		return true
	}
	return false
}

// bindFiles mounts the templates at or below a path once more, and reports whether there are any. A directory hides
// that of the image, and is writable.
func (t *task) bindFiles(source, target string) (found bool) {
	below := func(f file) bool { return strings.HasPrefix(f.path, source+"/") }
	if slices.ContainsFunc(t.files, below) && t.claim(target) {
		t.emptyDir(source, target, 0)
	}
	for i, f := range t.files {
		if rest, ok := strings.CutPrefix(f.path+"/", source+"/"); ok {
			found = t.mountFile(&t.files[i], path.Join(target, rest)) || found
		}
	}
	return found
}

func (t *task) mountVolume(n *node) {
	label := t.fixed(n.get("volume"))
	i := slices.IndexFunc(t.group.entries(), func(v *node) bool { return v.name == "volume" && v.label == label })
	if i < 0 {
		n.leave("its group has no such volume")
		return
	}
	v := t.group.children[i].take()
	source := cmp.Or(t.fixed(v.get("source")), label)
	byMount, byVolume := t.flag(n.get("read_only")), t.flag(v.get("read_only"))
	if byMount && byVolume {
		n.get("read_only").ignore("the volume is read-only too")
		v.get("read_only").change("it is read-only where it is mounted")
	} else if byMount {
		v.get("read_only").ignore("the mount is read-only")
	} else if byVolume {
		n.get("read_only").ignore("the volume is read-only")
	}
	if t.flag(v.get("per_alloc")) {
		t.out.Flag("stateful", true)
	}
	t.volume(n, "volume "+source, source, inTask(t.fixed(n.get("destination"))), byMount || byVolume)
}

// volume mounts the volume for a source, which is new unless another task has mounted that.
func (t *task) volume(n *node, source, wish, target string, readOnly bool) {
	if !t.claim(target) {
		n.leave(badTarget)
		return
	}
	v := t.volumes[source]
	if v == nil {
		v = &volume{name: t.free("volume", wish)}
		t.volumes[source] = v
	}
	v.users = appendNew(v.users, t)
	entry := v.name + ":" + target
	if readOnly {
		entry += ":ro"
	}
	t.out.Add("volumes", draft.Scalar(entry))
	n.change("it is the volume %s, which begins WITHOUT your data; see slipway ps cp", v.name)
	switch count := t.peek(t.group.get("count")); {
	case count == "" || count == "0" || count == "1" || t.kind == "system" || t.hook == "prestart":
	case t.isBatch():
		n.change("all tasks share it, and run on its node")
	case !readOnly:
		t.out.Flag("stateful", true)
		n.change("each copy has its own, as on nodes of Nomad; for one that all share on one node, remove stateful")
	default:
		n.change("unless the service is stateful, all copies share it, and run on its node")
	}
}

// shareVolumes declares the volumes that several services have.
func (c *converter) shareVolumes() {
	for _, source := range sortedKeys(c.volumes) {
		switch v := c.volumes[source]; {
		case len(v.users) == 1:
		case c.kind == "system" || slices.ContainsFunc(v.users, func(t *task) bool { return t.out.Has("stateful") }):
			v.users[1].node.change("it does not share the volume %s with other tasks", v.name)
		default:
			c.top.Table("volumes").Table(v.name)
		}
	}
}
