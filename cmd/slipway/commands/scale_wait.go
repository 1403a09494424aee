package commands

import (
	"context"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// The polling interval and the timeouts for awaitConverged.
const (
	convergeEvery = 200 * time.Millisecond
	noRoomMax     = 5 * time.Second // for a copy that no node has room for
	convergeMax   = 5 * time.Minute // without progress, unless --timeout is given
	exitWait      = time.Second     // for old copies, before they are left to finish in the background
	convergeHint  = "the rack keeps trying; see: slipway why %s -a %s"
)

// awaitConverged waits until services have the right number of ready copies, and all others were told to stop. That
// includes the processes in old. If only is "", it waits for all services of the app. It returns the copies that are
// still finishing their work.
func (s CLI) awaitConverged(
	ctx context.Context, rack *client.Client, app api.AppName, only api.ServiceName, old map[api.ProcessID]bool,
) (finishing []api.ProcessInfo, err error) {
	began, blocked := s.Now(), ""
	work := &shell.Work{
		What: "the copies of " + string(app), Then: "the rack keeps trying; see: slipway ps -a " + string(app),
		Blocked: func() string { return blocked }, StuckMax: noRoomMax,
	}
	most, lastMissing := map[api.ServiceName]int{}, s.Now()
	err = s.Await(ctx, work, convergeEvery, func() (bool, error) {
		// The processes come first. Otherwise an old copy that ends between the two calls counts as a new one.
		processes, err := rack.Processes(ctx, client.ProcessFilter{App: app, Service: only})
		if err != nil {
			return false, err
		}
		services, err := awaitedServices(ctx, rack, app, only)
		if err != nil {
			return false, err
		}
		missing := unconverged(services, processes, only, old)
		finishing = slices.DeleteFunc(processes, func(p api.ProcessInfo) bool { return !isFinishing(p) })
		if missing == nil {
			blocked = ""
			return len(finishing) == 0 || s.Now().Sub(lastMissing) >= exitWait, nil
		}
		lastMissing = s.Now()
		inGrace := func(p api.ProcessInfo) bool { return p.Service == missing.Name && s.Now().Before(p.FinishBy) }
		if missing.Ready > most[missing.Name] || slices.ContainsFunc(finishing, inGrace) {
			began, most[missing.Name] = s.Now(), max(most[missing.Name], missing.Ready)
		}
		ready := fmt.Sprintf("%s: %d of %d ready", missing.Name, missing.Ready, missing.Count)
		blocked, work.Then = prefixed(ready+": ", missing.Waiting), fmt.Sprintf(convergeHint, missing.Name, app)
		if blocked != "" { // Await limits this time
			began = began.Add(convergeEvery)
		}
		if s.Timeout == 0 && s.Now().Sub(began) > convergeMax {
			return true, fmt.Errorf("%s after %s; %s", ready, convergeMax, work.Then)
		}
		return false, nil
	})
	return finishing, err
}

// unconverged returns a service that is not yet in the desired state, or nil. Finishing copies count only if their
// service is to have none, because whoever asks for that needs them to be gone.
func unconverged(
	services []api.ServiceInfo, processes []api.ProcessInfo, only api.ServiceName, old map[api.ProcessID]bool,
) *api.ServiceInfo {
	for _, v := range services {
		if only != "" && v.Name != only {
			continue
		}
		live, stays := 0, false
		for _, p := range processes {
			if p.Kind != api.KindService || p.Service != v.Name {
				continue
			}
			if p.Status == "draining" || p.Status == api.StateStopping.String() {
				v.Waiting = "" // its successor only waits for its turn
			}
			if !isFinishing(p) || v.Count == 0 && only != "" {
				live, stays = live+1, stays || old[p.ID]
			}
		}
		if v.Reason == api.ReasonRoomSoon {
			v.Waiting = ""
		}
		if stays || v.Ready != v.Count || live != v.Count {
			return &v
		}
	}
	return nil
}

// awaitedServices returns the services of an app. The rack does not list those of resources, so if only is one of them,
// it returns that.
func awaitedServices(
	ctx context.Context, rack *client.Client, app api.AppName, only api.ServiceName,
) ([]api.ServiceInfo, error) {
	services, err := rack.Services(ctx, app)
	if err != nil || only == "" || slices.ContainsFunc(services, func(v api.ServiceInfo) bool { return v.Name == only }) {
		return services, err
	}
	resources, err := rack.Resources(ctx, app)
	at := slices.IndexFunc(resources, func(r api.ResourceInfo) bool { return r.Service == only })
	if at < 0 {
		return nil, err
	}
	info := api.ServiceInfo{Name: only, Count: 1}
	if resources[at].Copies == nil { // else it waits while a standby takes over, and that is no lack of room
		info.Waiting = resources[at].Waiting
	}
	if resources[at].Process != "" {
		info.Ready = 1
	}
	return []api.ServiceInfo{info}, nil
}

// copiesOf returns the live copies of a service, or of all services of the app if service is "".
func (s CLI) copiesOf(
	ctx context.Context, rack *client.Client, app api.AppName, service api.ServiceName,
) (map[api.ProcessID]bool, error) {
	processes, err := rack.Processes(ctx, client.ProcessFilter{App: app, Service: service})
	live := map[api.ProcessID]bool{}
	for _, p := range processes {
		if p.Kind == api.KindService {
			live[p.ID] = true
		}
	}
	return live, err
}

// convergedService returns one service of an app.
func (s CLI) convergedService(
	ctx context.Context, rack *client.Client, app api.AppName, name api.ServiceName,
) (api.ServiceInfo, error) {
	services, err := rack.Services(ctx, app)
	if err != nil {
		return api.ServiceInfo{}, err
	}
	var known []string
	for _, v := range services {
		if v.Name == name {
			return v, nil
		}
		known = append(known, string(v.Name))
	}
	return api.ServiceInfo{}, api.NotFoundSee("service", string(name), known, "slipway ps services -a "+string(app))
}
