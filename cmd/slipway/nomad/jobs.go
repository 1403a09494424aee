package nomad

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest/cron"
	"slipway/manifest/values"
)

// The tries of a batch task in Nomad, after the first: on its node, and on others.
const defaultRestarts, defaultReschedules = 3, 1

// timeoutMax is the longest try, in seconds. Nomad has no limit by default.
const timeoutMax = int64(api.TaskTimeoutMax / time.Second)

// parameters returns the variables that have the parameters of the job. They keep the names that they have in Nomad.
func (t *task) parameters() (names []string) {
	for _, n := range t.job.get("parameterized").entries() {
		if t.isBatch() && (n.name == "meta_required" || n.name == "meta_optional") {
			for _, item := range n.children {
				names = append(names, metaPrefix+t.peek(item))
			}
		}
	}
	return names
}

// writeJob writes the job that runs the service of a batch task, and its timers.
func (t *task) writeJob() {
	job := t.top.Table("jobs").Table(t.name)
	job.Text("service", t.name)
	job.Some("parameters", t.declareParameters())
	job.Number("tasks", t.number(t.group.get("count"), 1, api.TasksMax, 1))
	restarts := t.number(t.setting("restart", "attempts"), 0, api.TriesMax, defaultRestarts)
	reschedules := t.number(t.setting("reschedule", "attempts"), 0, api.TriesMax, defaultReschedules)
	job.Number("tries", min(api.TriesMax, (restarts+1)*(reschedules+1)))
	job.Number("timeout", cmp.Or(t.seconds(t.group.get("max_run_duration"), timeoutMax, 0), timeoutMax))
	if wait := t.lostAfter(); wait > 0 {
		job.Number("lostAfter", max(wait, lostAfterMin))
	}
	if !t.writeTimers(t.job.block("periodic")) {
		t.app.Jobs = append(t.app.Jobs, t.name)
	}
}

// lostAfterMin is the shortest lostAfter of a manifest, in seconds.
const lostAfterMin = 60

// lostAfter returns for how many seconds Nomad waits for a disconnected node without replacing the task; 0 if it does
// not. Otherwise it starts a replacement and keeps the better of the two later, which is close to the rack's default.
func (t *task) lostAfter() int64 {
	replace, wait := t.group.get("disconnect").get("replace"), t.group.get("disconnect").get("lost_after")
	if wait == nil || t.peek(replace) != "false" {
		return 0
	}
	t.group.get("disconnect").take()
	replace.take()
	return t.seconds(wait, timeoutMax, timeoutMax)
}

func (t *task) declareParameters() (all []string) {
	parameterized := t.job.block("parameterized")
	for _, key := range []string{"meta_required", "meta_optional"} {
		for _, n := range parameterized.get(key).items() {
			name := metaPrefix + t.text(n)
			if !values.EnvName(name) {
				n.leave("it is not the name of a variable")
				continue
			}
			n.change("it is the parameter %s", name)
			if key == "meta_optional" {
				name += "="
				if initial := t.setting("meta", t.text(n)); initial.is(scalar) {
					name += t.spell(initial.take().value)
				}
			}
			all = appendNew(all, name)
		}
	}
	if payload := parameterized.get("payload"); t.peek(payload) == "required" {
		payload.leave("a job has parameters, and no payload")
	} else {
		payload.ignore("a job has no payload")
	}
	return all
}

// writeTimers writes a timer for each schedule, and reports whether there is one.
func (t *task) writeTimers(periodic *node) (written bool) {
	if enabled := periodic.get("enabled"); enabled != nil && !t.flag(enabled) {
		periodic.leave("it is not enabled")
		return false
	}
	if kind := periodic.get("spec_type"); t.peek(kind) == "cron" {
		kind.take()
	}
	zone := t.text(periodic.get("time_zone"))
	for _, n := range slices.Concat(periodic.get("cron").items(), periodic.get("crons").items()) {
		schedule := fiveFields(t.text(n))
		if _, err := cron.Parse(schedule, zone); err != nil {
			n.leave("a timer has the five fields of cron and a known time zone; write one under timers")
			continue
		}
		timer := t.top.Table("timers").Table(t.free("timer", t.name))
		timer.Text("job", t.name)
		timer.Text("schedule", schedule)
		written = true
		if zone != "" {
			timer.Text("timezone", zone)
		}
		if t.flag(periodic.get("prohibit_overlap")) {
			timer.Text("concurrency", "forbid")
		}
	}
	if !written {
		periodic.get("time_zone").leave("there is no timer")
	}
	return written
}

// fiveFields removes from a schedule of Nomad a sixth field for every year, and a seventh for the first second.
func fiveFields(schedule string) string {
	fields := strings.Fields(strings.ReplaceAll(schedule, "?", "*"))
	if len(fields) == 7 && fields[0] == "0" {
		fields = fields[1:]
	}
	if len(fields) == 6 && fields[5] == "*" {
		fields = fields[:5]
	}
	if len(fields) > 5 {
		return ""
	}
	if len(fields) == 5 {
		fields[4] = cron.EndOnSaturday(fields[4])
		if fields[2] != "*" && fields[4] != "*" { // either day counts; cron wants both if one begins with a star
			fields[2], fields[4] = strings.ReplaceAll(fields[2], "*", "1-31"), strings.ReplaceAll(fields[4], "*", "0-6")
		}
		for i, f := range cron.Fields {
			if !f.Accepts(fields[i]) {
				return ""
			}
		}
	}
	return strings.Join(fields, " ")
}
