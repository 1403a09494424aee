package nomad

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Remark says what became of some lines of a job file. It has their keys, and no value that could be secret.
type Remark struct {
	Line int    `json:"line"`
	End  int    `json:"end"`
	What string `json:"what"`
	Kind Kind   `json:"kind"`
	Why  string `json:"why"`
}

// Kind is what became of a line.
type Kind string

// The kinds of remarks.
const (
	LeftOut  Kind = "left out"  // the app lacks what it asks for
	Changed  Kind = "changed"   // the manifest has it, with a difference
	NoEffect Kind = "no effect" // a rack does not need it, or does it in its own way
)

// Lines returns "7" or "7-12".
func (r Remark) Lines() string {
	if r.End > r.Line {
		return fmt.Sprintf("%d-%d", r.Line, r.End)
	}
	return fmt.Sprint(r.Line)
}

// remarks reports all that was not taken as it is.
func remarks(root *node) []Remark {
	all, seen := []Remark{}, map[Remark]bool{} // a dynamic block repeats its lines
	add := func(n *node, r Remark) {
		r.Line, r.End, r.What = n.line, n.end, n.name
		if n.label != "" {
			r.What += fmt.Sprintf(" %.60q", n.label)
		}
		if r.Kind == Changed && n.shape == block { // its children have remarks of their own
			r.End = r.Line
		}
		if !seen[r] {
			seen[r], all = true, append(all, r)
		}
	}
	var visit func(parent *node)
	visit = func(parent *node) {
		for _, n := range parent.children {
			switch {
			case n.refusal != nil:
				add(n, *n.refusal)
			case !n.taken:
				add(n, whyNot(parent.name, n.name))
			default:
				for _, why := range n.changes {
					add(n, Remark{Kind: Changed, Why: why})
				}
				visit(n)
			}
		}
	}
	visit(root)
	slices.SortStableFunc(all, func(a, b Remark) int { return cmp.Compare(a.Line, b.Line) })
	return all
}

// reasons say why keys are not taken: a key anywhere, or PARENT.KEY. They only choose the words.
var reasons = []struct {
	kind      Kind
	keys, why string
}{
	{NoEffect, "datacenters region", "a rack is one place; for some of its nodes, write pool or constraints"},
	{NoEffect, "namespace job.id job.name", "you name the app when you deploy it"},
	{NoEffect, "restart reschedule migrate disconnect max_client_disconnect stop_after_client_disconnect all_at_once",
		"the rack replaces and moves copies by its own rules"},
	{NoEffect, "update update.health_check update.healthy_deadline update.stagger update.auto_promote " +
		"update.auto_revert update.min_healthy_time update.progress_deadline on_update",
		"a deployment replaces copies as new ones get healthy, and rolls back if it fails"},
	{NoEffect, "restart.delay restart.mode restart.interval render_templates reschedule.delay reschedule.interval " +
		"delay_function max_delay", "a task that has failed waits for a time that the rack chooses"},
	{NoEffect, "shutdown_delay", "routers stop sending requests before a copy is stopped"},
	{NoEffect, "logs logging", "the rack keeps the logs"},
	{NoEffect, "provider address_mode enable_tag_override service.task service.cluster service.meta service.weights " +
		"check.name check.task check.address_mode check.initial_status ignore_warnings consul",
		"the rack has its own names and checks"},
	{NoEffect, "force_pull image_pull_timeout auth_soft_fail", "a release has the digest of its image"},
	{NoEffect, "change_mode change_signal change_script splay template.wait vault_grace error_on_missing_key template.once",
		"a new value is a new release, which replaces the copies"},
	{NoEffect, "mbits iops resources.disk ephemeral_disk.size", "it is not reserved"},
	{NoEffect, "ui description leader attachment_mode access_mode propagation_mode bind_options volume.type", "a rack has no use for it"},
	{NoEffect, "status status_description version stable stop submit_time create_index modify_index job_modify_index " +
		"nomad_token_id", "it is the state of the job in Nomad"},
	{LeftOut, "vault identity identities", "a process gets no token; give secrets to the app with slipway env set"},
	{LeftOut, "validation", "the import does not check the values of variables"},
	{LeftOut, "artifact", "nothing is downloaded for a process; put it into the image, or write an initContainer"},
	{LeftOut, "connect", "a rack has no mesh; services reach each other as SERVICE and SERVICE.APP"},
	{LeftOut, "canary canary_tags canary_meta", "it counts copies; deployment.canary has shares of the clients"},
	{LeftOut, "scaling", "write scale with min, max and targets"},
	{LeftOut, "network_mode pid_mode ipc_mode uts_mode userns_mode", "a process has its own namespaces"},
	{LeftOut, "config.devices", "name the device with --device of the agent, and ask for it under devices"},
	{LeftOut, "ephemeral_disk.sticky ephemeral_disk.migrate", "the files of a process end with it; keep data under volumes"},
	{LeftOut, "perms template.uid template.gid", "every user can read the file"},
	{LeftOut, "dispatch_payload", "a job has parameters, and no payload"},
	{LeftOut, "group.volume", "no task that was taken mounts it"},
	{LeftOut, "service network", "no task that serves has it"},
}

func whyNot(parent, key string) Remark {
	for _, r := range reasons {
		if keys := strings.Fields(r.keys); slices.Contains(keys, key) || slices.Contains(keys, parent+"."+key) {
			return Remark{Kind: r.kind, Why: r.why}
		}
	}
	return Remark{Kind: LeftOut, Why: "the import does not know it here, or another line replaces it"}
}
