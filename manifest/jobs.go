package manifest

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Job is work that runs on request, or when a timer starts it.
type Job struct {
	Spec api.JobSpec `json:"spec"`
	// Secrets has its command, and the defaults of its parameters. They are never printed.
	Secrets api.JobSecrets `json:"-"`
}

// ownKeys are the keys of a job that describe a service of its own.
var ownKeys = []string{"image", "build", "environment", "resources"}

// jobServices adds a service without copies for each job that names none.
func (l *loader) jobServices(m *Manifest, jobs *tree.Node) {
	if n := len(jobs.Entries()); n > servicesMax {
		l.Problem(jobs, "manifest has %d jobs, the limit is %d", n, servicesMax)
		return
	}
	for _, f := range jobs.Entries() {
		own := &tree.Node{Kind: tree.Table, Line: f.Value.Line, Path: f.Value.Path}
		for _, key := range f.Value.Entries() {
			if slices.Contains(ownKeys, key.Name) {
				own.Fields = append(own.Fields, key)
			}
		}
		switch name, named := tree.Short(f.Name), f.Value.Get("service") != nil; {
		case named && len(own.Fields) > 0:
			l.Problem(own.Fields[0].Value, "job %s has both service and %s", name, own.Fields[0].Name).
				Hint("it gets that from its service; remove one of the two")
		case named:
		case own.Get("image") == nil && own.Get("build") == nil:
			l.Problem(f.Value, "job %s has nothing to run", name).Hint("add service:, image: or build:")
		case m.has(f.Name):
			l.Problem(f.Value, "job %s has an image of its own, and the name of a service", name).Hint("rename one of them")
		default:
			s := l.service(tree.Field{Name: f.Name, Value: own}, m)
			s.Spec.Batch, s.Spec.Scale.Count, s.Spec.Scale.Min, s.Spec.Scale.Max = true, 0, 0, 0
			m.Services = append(m.Services, s)
		}
	}
}

// jobs reads the jobs. It needs all services.
func (l *loader) jobs(m *Manifest, jobs *tree.Node) {
	if len(jobs.Entries()) > servicesMax {
		return
	}
	for _, f := range jobs.Entries() {
		service := f.Value.Get("service")
		if service != nil {
			l.checkName("job", f)
		}
		if service != nil && !m.has(service.String("")) {
			l.Problem(service, "job %s references a service that does not exist: %s", tree.Short(f.Name),
				tree.Short(service.Source)).Hint(m.nearService(service))
		}
		l.fillFor(service.String(f.Name), f.Value)
		m.Jobs = append(m.Jobs, l.job(f))
	}
}

func (l *loader) job(f tree.Field) Job {
	n := f.Value
	spec := api.JobSpec{
		Name: api.JobName(f.Name), Service: api.ServiceName(n.Get("service").String(f.Name)),
		Tasks: n.Get("tasks").Number(0), Parallel: n.Get("parallel").Number(0), Tries: n.Get("tries").Number(0),
		AtMostOnce: !n.Get("rerun").Flag(true), Queue: api.QueueName(n.Get("queue").String("")),
		Timeout: n.Get("timeout").Seconds(0), Deadline: n.Get("deadline").Seconds(0), Drain: n.Get("drain").Seconds(0),
		CPU: api.MilliCPU(n.Get("cpu").Number(0)), Memory: api.Bytes(n.Get("memory").Number(0)) * api.MiB,
		GPUs: n.Get("gpu").Number(0), Pool: api.PoolName(n.Get("pool").String("")),
	}
	spec.LostAfter = n.Get("lostAfter").Seconds(0)
	if most := n.Get("maxFailed"); most != nil {
		spec.MaxFailed = new(most.Number(0))
	}
	for _, code := range n.Get("failOn").Elements() {
		spec.FailOn = append(spec.FailOn, code.Number(0))
	}
	if spec.AtMostOnce && spec.Tries > 1 {
		l.Problem(n.Get("tries"), "job %s has rerun: false, so a task has only one try", tree.Short(f.Name)).
			Hint("remove one of the two")
	}
	secrets := api.JobSecrets{Command: l.command(n.Get("command"))}
	for _, e := range l.entries(n.Get("parameters")) {
		switch {
		case e.Name == "*" || slices.Contains(spec.Parameters, e.Name):
			l.Problem(e.node, "job %s: name each parameter once", tree.Short(f.Name)).Hint("write NAME or NAME=default")
		case e.Required:
			spec.Required = append(spec.Required, e.Name)
		default:
			secrets.Env = values.With(secrets.Env, e.Name, e.Default)
		}
		if spec.Parameters = append(spec.Parameters, e.Name); len(spec.Parameters) > declaredMax {
			l.Problem(n, "job %s has more than %d parameters", tree.Short(f.Name), declaredMax)
			break
		}
	}
	return Job{spec.Filled(), secrets}
}

// timedJob completes a timer that starts a job. Its command is the parameters, each as NAME=VALUE.
func (l *loader) timedJob(m *Manifest, t *Timer) {
	at, name := t.node.Get("job"), tree.Short(string(t.Name))
	for _, key := range []string{"service", "command", "parallelCount"} {
		if other := t.node.Get(key); other != nil {
			l.Problem(other, "timer %s starts a job, so it cannot have %s", name, key).Hint("say that in the job")
		}
	}
	var known []string
	for i := range m.Jobs {
		known = append(known, string(m.Jobs[i].Spec.Name))
	}
	i := slices.Index(known, string(t.Job))
	if i < 0 {
		l.Problem(at, "timer %s references a job that does not exist: %s", name, tree.Short(at.Source)).
			Hint(near(at, string(t.Job), known, "jobs"))
		return
	}
	job, given := &m.Jobs[i].Spec, t.node.Get("parameters")
	t.Service, t.Command = job.Service, nil
	for _, f := range given.Entries() {
		if !slices.Contains(job.Parameters, f.Name) {
			l.Problem(f.Value, "timer %s: job %s has no parameter %s", name, job.Name, tree.Short(f.Name)).
				Hint("add it to the parameters of the job")
		}
		t.Command = append(t.Command, f.Name+"="+f.Value.String(""))
	}
	for _, required := range job.Required {
		if given.Child(required) == nil {
			l.Problem(at, "timer %s: job %s needs the parameter %s", name, job.Name, required).
				Hint("add parameters: {" + required + ": VALUE}")
		}
	}
}

// JobSpecs returns the jobs in the form of package api.
func (m *Manifest) JobSpecs() (out []api.JobSpec) {
	for i := range m.Jobs {
		out = append(out, m.Jobs[i].Spec)
	}
	return out
}
