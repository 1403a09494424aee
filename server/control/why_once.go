package control

import "slipway/api"

// once explains a service that runs once by its last run.
func (w *whyBuilder) once(k api.ServiceKey, spec *api.ServiceSpec) {
	if !spec.Once {
		return
	}
	var last *api.Process
	for p := range w.view.ProcessesOf(k) {
		if p.Run != nil && p.Run.Hook == api.HookOnce && (last == nil || p.Created.After(last.Created)) {
			last = p
		}
	}
	w.Status = "runs once in each deployment"
	if last != nil {
		w.process(last, whyDepth)
	}
}
