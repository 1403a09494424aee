package control

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// PauseApp keeps new requests from an app or one of its services, until ResumeApp.
func (s *Server) PauseApp(ctx context.Context, r *pb.PauseAppRequest) (*api.AppInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err == nil {
		err = checkPause(v, a, r)
	}
	if err != nil {
		return nil, err
	}
	p := api.Pause{Service: api.ServiceName(r.GetService()), Wait: time.Duration(r.GetWait()), Page: r.GetPage()}
	return s.pauseChange(ctx, r.GetApp(), r.GetRequestId(), state.PauseApp{App: a.Name, Pause: p})
}

// ResumeApp ends the pause of a service, or all pauses of an app.
func (s *Server) ResumeApp(ctx context.Context, r *pb.ServiceRequest) (*api.AppInfo, error) {
	cmd := state.ResumeApp{App: api.AppName(r.GetApp()), Service: api.ServiceName(r.GetService())}
	return s.pauseChange(ctx, r.GetApp(), r.GetRequestId(), cmd)
}

// pauseChange returns when every router knows of the change: who pauses an app to work on its database wants no request
// after that.
func (s *Server) pauseChange(ctx context.Context, app, id string, cmd state.Command) (*api.AppInfo, error) {
	if err := s.changeApp(ctx, app, id, cmd); err != nil {
		return nil, err
	}
	if err := s.waitRouters(ctx); err != nil {
		return nil, err
	}
	return s.GetApp(ctx, &pb.AppRequest{App: app})
}

func checkPause(v *state.View, a *api.App, r *pb.PauseAppRequest) error {
	wait := time.Duration(r.GetWait())
	switch {
	case wait < 0 || wait > api.PauseWaitMax:
		return api.Errorf(api.CodeInvalid, "requests can wait from 0 s to %s, not %s; for a longer pause, show a page",
			api.PauseWaitMax, wait)
	case len(r.GetPage()) > api.PausePageMax:
		return api.Errorf(api.CodeExhausted, "the page has %d bytes, the limit is %d; put images on another host",
			len(r.GetPage()), api.PausePageMax)
	case r.GetService() == "":
		return nil
	}
	_, spec, err := findService(v, a, r.GetService())
	if err == nil && !spec.Routed() {
		err = api.Errorf(api.CodeConflict,
			"service %s gets no requests from outside, so there is nothing to pause; to stop it: slipway scale %s --count 0",
			spec.Name, spec.Name)
	}
	return err
}

// pausedBy returns the pause that keeps new requests from a process, without its page, or nil.
func pausedBy(v *state.View, p *api.Process) *api.Pause {
	a, ok := v.App(p.App)
	if !ok || a.Pauses == nil || p.Kind != api.KindService || !p.Live() {
		return nil
	}
	spec, ok := v.Spec(p.Release, p.Service)
	found := a.Pauses.Of(p.Service)
	if !ok || !spec.Routed() || spec.Resource != "" || found == nil {
		return nil
	}
	pause := *found
	pause.Page = ""
	return &pause
}

// pauses adds every pause of an app.
func (w *whyBuilder) pauses(a *api.App) {
	for _, p := range a.Pauses.All() {
		w.pause(a, &p)
	}
}

// pause adds who has paused an app or a service.
func (w *whyBuilder) pause(a *api.App, p *api.Pause) {
	object, end := string(a.Name), "slipway apps resume "+string(a.Name)
	if p.Service != "" {
		object, end = string(p.Service), fmt.Sprintf("%s --service %s", end, p.Service)
	}
	how := "new requests get a maintenance page"
	if p.Wait > 0 {
		how = fmt.Sprintf("new requests wait up to %s", p.Wait)
	}
	w.add(p.Since, object, "was paused by %s: %s; to end the pause: %s", cmp.Or(p.By, "the rack"), how, end)
}
