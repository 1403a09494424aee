package commands

import (
	"context"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// The polling interval and the timeouts for awaitConverged.
const (
	convergeEvery = 200 * time.Millisecond
	noRoomMax     = 5 * time.Second // for a copy that no node has room for
	convergeMax   = 5 * time.Minute
	convergeHint  = "the rack keeps trying; see: slipway why %s -a %s"
)

// awaitConverged waits until services have the right number of ready copies and no other ones. The processes in old
// must have ended. If only is "", it waits for all services of the app.
func (s CLI) awaitConverged(
	ctx context.Context, rack *client.Client, app api.AppName, only api.ServiceName, old map[api.ProcessID]bool,
) error {
	began, waits := s.Now(), map[api.ServiceName]time.Time{}
	return s.Await(ctx, convergeEvery, func() (bool, error) {
		missing, err := s.unconverged(ctx, rack, app, only, old)
		if err != nil || missing == nil {
			return err == nil, err
		}
		if missing.Waiting == "" {
			clear(waits)
		} else if waits[missing.Name].IsZero() {
			waits[missing.Name] = s.Now()
		}
		then := fmt.Sprintf(convergeHint, missing.Name, app)
		switch since := waits[missing.Name]; {
		case !since.IsZero() && s.Now().Sub(since) > noRoomMax:
			return true, api.Errorf(api.CodeConflict, "%s: %d of %d ready: %s; %s", missing.Name, missing.Ready,
				missing.Count, missing.Waiting, then)
		case s.Now().Sub(began) > convergeMax:
			return true, fmt.Errorf("%s: %d of %d ready after %s; %s", missing.Name, missing.Ready, missing.Count,
				convergeMax, then)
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
	for _, p := range processes {
		if p.Kind == api.KindService {
			live[p.Service]++
			stays[p.Service] = stays[p.Service] || old[p.ID]
		}
	}
	for i, v := range services {
		if only != "" && v.Name != only {
			continue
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
	return api.ServiceInfo{}, api.NotFoundSee("service", string(name), known, "slipway services -a "+string(app))
}
