package nomad

import (
	"fmt"
	"slices"
	"strings"

	"slipway/manifest/values"
	"slipway/source/draft"
)

// converter holds the state of one call of Read.
type converter struct {
	*marks
	app     *App
	top     *draft.Table
	job     *node
	kind    string // the type of the job
	tasks   []*task
	names   map[string]bool    // that are taken, as "service web"
	volumes map[string]*volume // by their sources in Nomad
}

// group is a group of the job, with the tasks that are taken.
type group struct {
	*node
	tasks []*task // those that are services; the main ones come first
	init  *task   // the init container of the first
	ports []*port
}

// task is a task that is taken.
type task struct {
	*converter
	node, config *node
	group        *group
	name         string // of its service
	hook         string // prestart or sidecar; "" for a main task
	out          *draft.Table

	env     map[string]string // marked texts
	files   []file
	targets []string // what is mounted
}

func (c *converter) isBatch() bool { return strings.HasSuffix(c.kind, "batch") }

func (c *converter) convert(job *node) {
	c.job, c.app.Name, c.kind = job, draft.Name(job.label), "service"
	switch n := job.get("type"); c.text(n) {
	case "service", "system", "batch":
		c.kind = c.text(n)
	case "sysbatch":
		c.kind = "sysbatch"
		n.change("the job runs on one node, not on each")
	default:
		n.leave("it must be service, system, batch or sysbatch")
	}
	for _, n := range job.all("group") {
		c.findTasks(&group{node: n}, n.all("task"))
	}
	for _, n := range job.all("task") { // a task without a group is one of its own
		c.findTasks(&group{node: &node{label: n.label}}, []*node{n})
	}
	for _, t := range c.tasks {
		t.write()
	}
	c.shareVolumes()
}

// findTasks decides which tasks of a group are taken, and names their services.
func (c *converter) findTasks(g *group, all []*node) {
	var others []*task
	for _, n := range all {
		if t := c.newTask(g, n); t != nil && t.hook == "" {
			g.tasks = append(g.tasks, t)
		} else if t != nil {
			others = append(others, t)
		}
	}
	mains := len(g.tasks)
	for _, t := range others {
		switch {
		case mains == 0:
			t.node.leave("no main task of its group is taken")
		case g.init == nil && t.hook == "prestart" && t.fitsInit():
			g.init = t
		default:
			g.tasks = append(g.tasks, t)
		}
	}
	for i, t := range g.tasks {
		wish := t.node.label
		if i == 0 && mains == 1 {
			wish = g.label
		}
		t.name = c.free("service", wish)
		if len(g.tasks) > 1 && t.hook != "prestart" {
			t.node.change("it is the service %s, and shares neither localhost nor /alloc with the other tasks", t.name)
		}
	}
	c.tasks = append(c.tasks, g.tasks...)
	if mains > 0 {
		c.findPorts(g)
	}
}

// newTask returns a task, or nil if it is left out.
func (c *converter) newTask(g *group, n *node) *task {
	t := &task{converter: c, node: n, config: n.block("config"), group: g, env: map[string]string{}}
	lifecycle := n.block("lifecycle")
	hook, sidecar := c.text(lifecycle.get("hook")), c.flag(lifecycle.get("sidecar"))
	_, isImage := values.ImageRef(t.image())
	switch driver := c.text(n.get("driver")); {
	case !slices.Contains([]string{"docker", "podman", "containerd-driver"}, driver):
		n.leave("the driver %.30q runs no image; put the program into one, and use the driver docker", driver)
	case !isImage:
		n.leave("config has no image, or one whose name only Nomad can tell")
	case lifecycle != nil && c.isBatch():
		n.leave("a job has one container; start this one as a job of its own, and the next with --after")
	case lifecycle != nil && hook != "prestart" && (!sidecar || hook != "poststart"):
		n.leave("only prestart tasks and sidecars are taken; see lifecycle.postStart and lifecycle.preStop")
	default:
		t.hook = hook
		if sidecar {
			t.hook = "sidecar"
			lifecycle.get("hook").ignore("a sidecar starts on its own")
		}
		return t
	}
	return nil
}

func (t *task) image() string { return strings.TrimPrefix(t.text(t.config.get("image")), "docker://") }

// free returns a name that nothing else of its kind has.
func (c *converter) free(kind, wish string) string {
	name := draft.Name(wish)
	for n := 2; c.names[kind+" "+name]; n++ {
		name = draft.Name(fmt.Sprintf("%.50s-%d", draft.Name(wish), n))
	}
	c.names[kind+" "+name] = true
	return name
}

// levels returns the blocks whose settings apply to a task, the nearest first.
func (t *task) levels() []*node { return []*node{t.node, t.group.node, t.job} }

// setting returns the nearest attribute in blocks of a name.
func (t *task) setting(block, name string) *node {
	for _, level := range t.levels() {
		if b := level.get(block); b.get(name) != nil {
			return b.take().get(name)
		}
	}
	return nil
}

// mentions counts how often the values of a task have a text.
func (t *task) mentions(text string) (count int) {
	t.node.walk(func(n *node) { count += strings.Count(t.peek(n), text) })
	return count
}
