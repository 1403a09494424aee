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
	convergeHint  = "the rack keeps trying; see: slipway why %s -a %s"
)

// awaitConverged waits until services have the right number of ready copies and no other ones. The processes in old
// must have ended. If only is "", it waits for all services of the app.
func (s CLI) awaitConverged(
	ctx context.Context, rack *client.Client, app api.AppName, only api.ServiceName, old map[api.ProcessID]bool,
) error {
	began, blocked := s.Now(), ""
	work := &shell.Work{
		What: "the copies of " + string(app), Then: "the rack keeps trying; see: slipway ps -a " + string(app),
		Blocked: func() string { return blocked }, StuckMax: noRoomMax,
	}
	most := map[api.ServiceName]int{}
	return s.Await(ctx, work, convergeEvery, func() (bool, error) {
		missing, err := s.unconverged(ctx, rack, app, only, old)
		if err != nil || missing == nil {
			return err == nil, err
		}
		if missing.Ready > most[missing.Name] {
			began, most[missing.Name] = s.Now(), missing.Ready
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
}

// unconverged returns a service that is not yet in the desired state, or nil.
func (s CLI) unconverged(
	ctx context.Context, rack *client.Client, app api.AppName, only api.ServiceName, old map[api.ProcessID]bool,
) (*api.ServiceInfo, error) {
	// The processes come first. Otherwise an old copy that ends between the two calls counts as a new one that is ready.
	processes, err := rack.Processes(ctx, client.ProcessFilter{App: app, Service: only})
	if err != nil {
		return nil, err
	}
	services, err := awaitedServices(ctx, rack, app, only)
	if err != nil {
		return nil, err
	}
	live, stays := map[api.ServiceName]int{}, map[api.ServiceName]bool{}
	leaving := map[api.ServiceName]bool{}
	for _, p := range processes {
		if p.Kind == api.KindService {
			live[p.Service]++
			leaving[p.Service] = leaving[p.Service] || p.Status == "draining" || p.Status == api.StateStopping.String()
			stays[p.Service] = stays[p.Service] || old[p.ID]
		}
	}
	for i, v := range services {
		if only != "" && v.Name != only {
			continue
		}
		if leaving[v.Name] || v.Reason == api.ReasonRoomSoon { // its successor only waits for its turn
			services[i].Waiting = ""
		}
		if stays[v.Name] || v.Ready != v.Count || live[v.Name] != v.Count {
			return &services[i], nil
		}
	}
	return nil, nil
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
