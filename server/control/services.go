package control

import (
	"cmp"
	"context"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest/links"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/steps"
	"slipway/server/steps/certificates"
)

// ListServices lists the services of the active release. If there is none yet, it lists those of the release that is
// being deployed.
func (s *Server) ListServices(ctx context.Context, r *pb.AppRequest) ([]api.ServiceInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	services := []api.ServiceInfo{}
	if release, ok := currentRelease(v, a); ok {
		for i := range release.Services {
			if release.Services[i].Resource == "" {
				info := serviceInfo(v, a.Name, release, &release.Services[i])
				info.Certificate = certificates.OfService(v, a.Name, &release.Services[i], s.cfg.Now())
				services = append(services, info)
			}
		}
	}
	return services, nil
}

// currentRelease returns the active release, or else the one of the newest deployment.
func currentRelease(v *state.View, a *api.App) (*api.Release, bool) {
	if r, ok := v.Release(a.Release); ok {
		return r, true
	}
	if d, ok := v.Deployment(a.Deployment); ok {
		return v.Release(d.Release)
	}
	return nil, false
}

// findService returns a service of the current release.
func findService(v *state.View, a *api.App, name string) (*api.Release, *api.ServiceSpec, error) {
	release, ok := currentRelease(v, a)
	if !ok {
		return nil, nil, api.Errorf(api.CodeConflict, "app %q has no active release; run: slipway deploy -a %s", a.Name,
			a.Name)
	}
	spec, err := releaseService(release, name)
	return release, spec, err
}

// releaseService returns a service of a release, or that of a resource.
func releaseService(r *api.Release, name string) (*api.ServiceSpec, error) {
	var known []string
	for i := range r.Services {
		if string(r.Services[i].Name) == name {
			return &r.Services[i], nil
		}
		known = append(known, string(r.Services[i].Name))
	}
	for i := range r.Services { // as the manifest calls it
		if spec := &r.Services[i]; spec.Resource != "" && spec.Name == api.ResourceName(name).ServiceIn(r.Services) {
			return spec, nil
		}
	}
	return nil, api.NotFoundSee("service", name, known, "slipway ps services -a "+string(r.App))
}

// serviceName returns the name that the processes of a service or a resource have; name itself if there is neither.
func serviceName(v *state.View, a *api.App, name string) string {
	if _, spec, err := findService(v, a, name); err == nil {
		return string(spec.Name)
	}
	return name
}

// Scale overrides parts of a service's scale until it is reset. Parts that are not given keep their earlier override.
func (s *Server) Scale(ctx context.Context, r *pb.ScaleRequest) (*api.ServiceInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	if onlyShares(r) {
		return s.shareVolumes(ctx, v, a, r)
	}
	_, spec, err := findService(v, a, r.GetService())
	if err != nil {
		return nil, err
	}
	key := api.ServiceKey{App: a.Name, Service: spec.Name}
	req := s.request(ctx, r.GetRequestId())
	override, err := newOverride(spec, r)
	if err == nil && override != nil {
		err = setLimits(override, spec, steps.Wanted(v, a.Name, spec), r)
	}
	if err != nil {
		return nil, err
	}
	if override != nil {
		override.Author, override.At = req.actor, s.cfg.Now()
	}
	if err := cmp.Or(checkResize(v, a, spec, override), checkWriters(v, a, spec, override, r.ShareVolumes)); err != nil {
		return nil, err
	}
	stopped := releases.StoppedByScale(v, a.Name, spec, override)
	if err := s.confirmStop(ctx, req, v, a, "this change of scale", stopped); err != nil {
		return nil, err
	}
	if r.ShareVolumes != nil {
		if _, err := s.propose(ctx, req, "share", state.ShareVolumes{Key: key, Allowed: r.GetShareVolumes()}); err != nil {
			return nil, err
		}
	}
	if _, err := s.propose(ctx, req, "scale", state.SetScale{Key: key, Override: override, Keep: true}); err != nil {
		return nil, err
	}
	if v, a, err = s.readApp(ctx, r.GetApp()); err != nil {
		return nil, err
	}
	release, spec, err := findService(v, a, r.GetService())
	if err != nil {
		return nil, err
	}
	return document(serviceInfo(v, a.Name, release, spec), nil)
}

// The limits of one copy's cpu and memory, and of the number of copies.
const (
	cpuMin    = api.MilliCPU(1)
	cpuMax    = api.MilliCPU(1_000_000)
	memoryMin = 4 * api.MiB
	memoryMax = 64 * api.TiB
	countMax  = 10_000
)

// newOverride returns the override that a request asks for. It returns nil for a reset.
func newOverride(spec *api.ServiceSpec, r *pb.ScaleRequest) (*api.ScaleOverride, error) {
	if r.GetReset_() {
		return nil, nil
	}
	if spec.Resource != "" {
		return nil, api.Errorf(api.CodeInvalid,
			"%s is a resource of the manifest; change its options there: cpu, mem, storage", spec.Name)
	}
	next := api.ScaleOverride{}
	if r.Count == nil && r.Cpu == nil && r.Memory == nil && r.Min == nil && r.Max == nil {
		return nil, api.Errorf(api.CodeInvalid, "service %q: neither count, cpu nor memory is given", spec.Name)
	}
	if r.Count != nil {
		count := int(r.GetCount())
		if count < 0 || count > countMax {
			return nil, api.Errorf(api.CodeInvalid, "service %q: count %d is not within 0 to %d", spec.Name, count, countMax)
		}
		if spec.Agent {
			return nil, api.Errorf(api.CodeInvalid, "service %q runs once on every node; its count cannot be set", spec.Name)
		}
		if spec.Batch && count > 0 {
			return nil, api.Errorf(api.CodeInvalid, "%q is a job; start it with: slipway jobs run %s", spec.Name, spec.Name)
		}
		if spec.Once && count > 0 {
			return nil, api.Errorf(api.CodeInvalid, "service %q runs once in each deployment; its count cannot be set", spec.Name)
		}
		if spec.Singleton && count > 1 {
			return nil, api.Errorf(api.CodeInvalid, "service %q is a singleton; its count cannot be %d", spec.Name, count)
		}
		next.Count = &count
	}
	if r.Cpu != nil {
		next.CPU = api.MilliCPU(r.GetCpu())
		if err := checkCPU(spec.Name, next.CPU); err != nil {
			return nil, err
		}
	}
	if r.Memory != nil {
		next.Memory = api.Bytes(r.GetMemory())
		if err := checkMemory(spec.Name, next.Memory); err != nil {
			return nil, err
		}
	}
	return &next, nil
}

// checkCPU returns an error if a copy of a service may not ask for this much.
func checkCPU(service api.ServiceName, cpu api.MilliCPU) error {
	if cpu < cpuMin || cpu > cpuMax {
		return api.Errorf(api.CodeInvalid, "service %q: cpu %d is not within %d to %d (1000 is one core)",
			service, cpu, cpuMin, cpuMax)
	}
	return nil
}

// checkMemory returns an error if a copy of a service may not ask for this much.
func checkMemory(service api.ServiceName, memory api.Bytes) error {
	if memory < memoryMin || memory > memoryMax {
		return api.Errorf(api.CodeInvalid, "service %q: memory %s is not within %s to %s", service,
			memory, memoryMin, memoryMax)
	}
	return nil
}

// Restart replaces the processes of a service, or of all services, at the pace of a rollout. A resource restarts only
// if it is named.
func (s *Server) Restart(ctx context.Context, r *pb.ServiceRequest) error {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return err
	}
	services, err := restarted(v, a, r.GetService())
	if err != nil {
		return err
	}
	req := s.request(ctx, r.GetRequestId())
	if err := s.confirmStop(ctx, req, v, a, "this restart", releases.CopiesOf(v, a.Name, services)); err != nil {
		return err
	}
	for i := range services {
		key := api.ServiceKey{App: a.Name, Service: services[i].Name}
		if err := s.confirmSwitch(ctx, req, key); err != nil { // a database is only ever restarted alone
			return err
		}
		if _, err := s.propose(ctx, req, "restart/"+string(key.Service), state.RestartService{Key: key}); err != nil {
			return err
		}
	}
	return nil
}

// restarted returns the services that a restart replaces, if it can; "" is all but resources.
func restarted(v *state.View, a *api.App, name string) ([]api.ServiceSpec, error) {
	release, ok := currentRelease(v, a)
	if !ok {
		return nil, api.Errorf(api.CodeConflict, "app %q has no active release; run: slipway deploy -a %s", a.Name,
			a.Name)
	}
	services := slices.DeleteFunc(slices.Clone(release.Services), func(one api.ServiceSpec) bool {
		return one.Resource != ""
	})
	if name != "" {
		spec, err := releaseService(release, name)
		if err != nil {
			return nil, err
		}
		if spec.Once {
			return nil, api.Errorf(api.CodeInvalid,
				"service %q runs once in each deployment, and has no copy to restart; to run it again, deploy", spec.Name)
		}
		if loss := releases.LossOf(v, spec.HomeIn(a.Name)); loss != nil && spec.Pinned() {
			return nil, api.Errorf(api.CodeConflict, "a restart cannot help: %s", loss)
		}
		services = []api.ServiceSpec{*spec}
	}
	if err := checkCanStartAgain(v, a.Name, services); err != nil {
		return nil, err
	}
	return services, checkRestart(v, a, services)
}

// serviceInfo describes a service of a release.
func serviceInfo(v *state.View, app api.AppName, r *api.Release, spec *api.ServiceSpec) api.ServiceInfo {
	key := api.ServiceKey{App: app, Service: spec.Name}
	scale, follows := steps.Wanted(v, app, spec), spec.Scale.Autoscaled()
	info := api.ServiceInfo{Name: spec.Name, Domains: spec.Domains, Paths: spec.Paths, Ports: []string{}, Release: r.ID}
	info.Labels = spec.Labels
	for _, link := range spec.Resources {
		name, _ := links.Read(link)
		info.Uses = append(info.Uses, api.ResourceName(name))
	}
	for _, volume := range spec.Volumes {
		if volume.Kept() {
			info.Volumes = append(info.Volumes, volume.Path)
		}
	}
	if service, ok := v.Service(key); ok {
		info.Override, info.Waiting = service.Override, service.Waiting
		info.Reason, info.SharesVolumes = service.Reason, service.SharesVolumes
		if follows {
			info.Auto = service.Auto
		}
	}
	if follows {
		info.Min, info.Max, info.Targets = scale.Min, scale.Max, scale.Targets
	}
	info.Count, info.CPU, info.Memory = scale.Count, scale.Ask.CPU, scale.Ask.Memory
	for p := range v.LiveOf(key) {
		if p.Kind == api.KindService && p.Ready && !v.Silent(p) {
			info.Ready++
		}
	}
	if a, ok := v.App(app); ok && info.Waiting == "" {
		info.Waiting = cmp.Or(steps.AwaitedData(v, a, r.ID, spec), steps.Awaited(v, a, r.ID, spec),
			steps.WaitsFor(v, a, r.ID, spec), cmp.Or(steps.AwaitedOldCode(v, a, r.ID, spec), &api.Blocker{}).Text)
	}
	releases.Address(&info, v, app, spec, state.MainOf(r.Services))
	return info
}

// setLimits adds the limits of autoscaling that a request names to an override. now is the scale before the request.
func setLimits(o *api.ScaleOverride, spec *api.ServiceSpec, now api.Scale, r *pb.ScaleRequest) error {
	if r.Min == nil && r.Max == nil {
		return nil
	}
	low, high := now.Min, now.Max
	if r.Min != nil {
		low = int(r.GetMin())
		o.Min = &low
	}
	if r.Max != nil {
		high = int(r.GetMax())
		o.Max = &high
	}
	refuse := func(format string, args ...any) error {
		return api.Errorf(api.CodeInvalid, "service %q"+format, append([]any{spec.Name}, args...)...)
	}
	const example = "scale: {count: 1-5, targets: {cpu: 70}}"
	switch {
	case r.Count != nil:
		return refuse(": a count turns autoscaling off, so it cannot be combined with min or max")
	case !spec.Scale.Autoscaled():
		return refuse(" is not autoscaled, so it has no min and max; set a count, or write in the manifest: %s", example)
	case low < 0 || high < 1 || high > countMax:
		return refuse(": min must be 0 or more, and max within 1 to %d; got %d and %d", countMax, low, high)
	case low > high:
		return refuse(": min %d is more than max %d; set both", low, high)
	case low == 0 && spec.Scale.Idle == 0:
		return refuse(" cannot sleep, so min must be 1 or more; to let it, write in the manifest: scale: {min: 0, idle: 10m}")
	case spec.Singleton && high > 1:
		return refuse(" is a singleton; its max cannot be %d", high)
	case spec.Scale.Targets == nil && r.Max != nil && high > max(low, 1):
		return refuse(" has no target, so it would never get %d copies; add one in the manifest: %s", high, example)
	}
	return nil
}

// checkRestart refuses to restart services if the successor of a copy could not start where its volumes are.
func checkRestart(v *state.View, a *api.App, services []api.ServiceSpec) error {
	for i := range services {
		if svc, ok := v.Service(api.ServiceKey{App: a.Name, Service: services[i].Name}); ok {
			if why := steps.NoSuccessor(v, svc, &services[i], v.TargetRelease(a)); why != "" {
				return api.Errorf(api.CodeConflict, "nothing was restarted, because %s could not start again: %s",
					services[i].Name, why)
			}
		}
	}
	return nil
}

// checkResize does the same for a scale that changes what a copy reserves, because that replaces the copies. A nil
// override is a reset.
func checkResize(v *state.View, a *api.App, spec *api.ServiceSpec, override *api.ScaleOverride) error {
	svc, ok := v.Service(api.ServiceKey{App: a.Name, Service: spec.Name})
	if !ok {
		return nil
	}
	next := *svc
	next.Override = override.Over(svc.Override)
	if next.Scaled(spec.Scale).Ask == svc.Scaled(spec.Scale).Ask {
		return nil
	}
	if why := steps.NoSuccessor(v, &next, spec, v.TargetRelease(a)); why != "" {
		return api.Errorf(api.CodeConflict, "nothing was changed, because %s could not start again: %s", spec.Name, why)
	}
	return nil
}
