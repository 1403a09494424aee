package control

import (
	"context"
	"net"
	"net/url"
	"strconv"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/internal/engines"
	"slipway/raftstore/state"
	"slipway/server/panics"
)

// The limits of the process that runs the client programs of a resource.
const (
	clientTime  = 24 * time.Hour
	clientStart = 10 * time.Minute // until it runs, with the time to pull its image
	clientQuiet = 3 * time.Second  // before its user is told what it waits for
	clientStop  = 10 * time.Second // to propose that it stops
)

// clientAsk is what such a process reserves.
func clientAsk() api.Amount { return api.Amount{CPU: 100, Memory: 256 * api.MiB} }

// reachManaged serves a session for a resource that AWS holds: a command of its client programs, or a connection to it.
// known is false if the session is for something else.
func (s *Server) reachManaged(
	stream sessionStream, v *state.View, a *api.App, open *pb.Open,
) (known bool, err error) {
	r := resourceOf(v, a, open)
	if r == nil {
		return false, nil
	}
	switch open.Kind {
	case "exec":
		return true, s.runClient(stream, v, a, r, open)
	case "proxy":
		return true, s.connectManaged(stream, v, r, open)
	}
	return true, api.Errorf(api.CodeInvalid, "resource %s is at AWS; it has no files", r.Name)
}

// resourceOf returns the usable resource at AWS that a session names by its service.
func resourceOf(v *state.View, a *api.App, open *pb.Open) *state.ManagedResource {
	c, ok := v.Cloud()
	service := api.ServiceName(open.GetService())
	if _, runs := v.Spec(v.TargetRelease(a), service); !ok || runs ||
		open.GetProcess() != "" && open.GetProcess() != open.GetService() {
		return nil
	}
	for i := range c.Resources {
		r := &c.Resources[i]
		if r.App == a.Name && r.Born.Equal(a.Created) && r.Name.Service() == service && r.Usable() {
			return r
		}
	}
	return nil
}

// connectManaged connects a client with a resource, through a node.
func (s *Server) connectManaged(stream sessionStream, v *state.View, r *state.ManagedResource, open *pb.Open) error {
	at, err := url.Parse(r.Address)
	if err != nil {
		return err
	}
	if port := strconv.Itoa(int(open.Port)); at.Port() != port {
		return api.Errorf(api.CodeInvalid, "resource %s has port %s, not %s", r.Name, at.Port(), port)
	}
	node := nodeOf(v, r.App)
	if node == "" {
		return api.Errorf(api.CodeUnavailable, "no node is up that could connect to resource %s; see: slipway nodes", r.Name)
	}
	s.noteSession(stream.Context(), v, state.NoteSession{App: r.App, Object: string(r.Name),
		What: "port " + at.Port() + " of " + string(r.Name)}, false)
	ended, err := s.pump(stream, node,
		&pb.Open{Kind: "dial", App: string(r.App), Path: net.JoinHostPort(at.Hostname(), at.Port()), Stdin: true})
	return clientResult(ended, err, node, r)
}

// nodeOf returns a node that is up, if possible one that runs a process of an app; "" if there is none.
func nodeOf(v *state.View, app api.AppName) (found api.NodeID) {
	for p := range v.ProcessesOfApp(app) {
		if n, ok := v.Node(p.Node); ok && p.Live() && n.Status == api.NodeReady {
			return n.ID
		}
	}
	for n := range v.Nodes() {
		if n.Status == api.NodeReady {
			return n.ID
		}
	}
	return ""
}

// clientResult returns the error of a session that has no result.
func clientResult(ended bool, err error, node api.NodeID, r *state.ManagedResource) error {
	if err == nil && !ended {
		err = api.Errorf(api.CodeUnavailable, "node %s ended the session with resource %s; its result is not known", node,
			r.Name)
	}
	return err
}

// runClient runs a command in a process of its own, with the image that the type of the resource has in the rack. The
// process stops with the session.
func (s *Server) runClient(
	stream sessionStream, v *state.View, a *api.App, r *state.ManagedResource, open *pb.Open,
) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	p, err := s.newClient(ctx, v, a, r)
	if err != nil {
		return err
	}
	if _, err := s.propose(ctx, s.request(ctx, ""), "process", state.CreateProcess{Process: *p}); err != nil {
		return err
	}
	defer s.stopClient(ctx, p.ID)
	if p, err = s.awaitClient(stream, r, p.ID); err != nil {
		return err
	}
	// If this server dies, nobody is attached any more, and the node ends the process after a minute.
	attached, err := s.cfg.Agents.OpenStream(ctx, p.Node,
		&pb.Open{Kind: "attach", App: open.App, Process: string(p.ID), Service: open.Service, Stdin: true})
	if err != nil {
		return err
	}
	go func() { // ends with ctx
		defer panics.Recover(ctx)
		for _, err := attached.Recv(); err == nil; {
			_, err = attached.Recv()
		}
	}()
	open.Process = string(p.ID)
	ended, err := s.pump(stream, p.Node, open)
	return clientResult(ended, err, p.Node, r)
}

// newClient makes the record of a process that has the client programs of a resource.
func (s *Server) newClient(
	ctx context.Context, v *state.View, a *api.App, r *state.ManagedResource,
) (*api.Process, error) {
	release := releaseWith(v, a.Name, r.Name.Service()+api.ClientImage)
	if release == nil {
		return nil, api.Errorf(api.CodeConflict,
			"no build of app %s has an image with the programs for %s; deploy it again, or connect from your machine: slipway resources proxy %s -a %s",
			a.Name, r.Name, r.Name, a.Name)
	}
	kind, _ := managed.KindOf(r.Type, "")
	password, err := s.secrets.Managed(r)
	if err != nil {
		return nil, err
	}
	env, err := engines.Elsewhere(kind.Plain, kind.URL(r.Address, password))
	if err != nil {
		return nil, err
	}
	actor := s.cfg.Callers.Actor(ctx)
	p := &api.Process{
		ID: api.NewIDs(s.cfg.Rand()).Process(), App: a.Name, Service: r.Name.Service(), Kind: api.KindRun,
		Release: release.ID, Ask: clientAsk(), Cause: "opens resource " + string(r.Name) + " for " + actor,
		Run: &api.RunSpec{Attached: true, Timeout: clientTime, Author: actor},
	}
	if err := s.secrets.SealVariables(p, env); err != nil {
		return nil, err
	}
	return p, s.secrets.SealCommand(p, []string{"sleep", strconv.Itoa(int(clientTime.Seconds()))})
}

// releaseWith returns the newest release of an app whose build has an image; nil if there is none.
func releaseWith(v *state.View, app api.AppName, image api.ServiceName) *api.Release {
	for r := range v.Releases(app) {
		if b, ok := v.Build(r.Build); ok && b.Images[image].Digest != "" {
			return r
		}
	}
	return nil
}

// awaitClient waits until a process runs. If that takes long, it tells its user why.
func (s *Server) awaitClient(
	stream sessionStream, r *state.ManagedResource, id api.ProcessID,
) (p *api.Process, err error) {
	ctx, cancel := context.WithTimeout(stream.Context(), clientStart)
	defer cancel()
	patient, over := context.WithTimeout(ctx, clientQuiet)
	defer over()
	running := func(v *state.View) (bool, error) {
		var ok bool
		switch p, ok = v.Process(id); {
		case !ok:
			return false, api.Errorf(api.CodeConflict, "process %s was removed", id)
		case !p.Live():
			return false, api.Errorf(api.CodeConflict, "the programs for resource %s did not start: %s", r.Name,
				p.Observed.Message)
		}
		return p.Observed.State != api.StateRunning, nil
	}
	if err = s.follow(patient, s.cfg.Store.View(), running); err == nil || patient.Err() == nil || ctx.Err() != nil {
		return p, err
	}
	text := "process " + string(id) + " starts, which has the programs for " + string(r.Name)
	if p != nil && p.Waiting != "" {
		text = "process " + string(id) + " waits: " + p.Waiting
	}
	if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Stderr{Stderr: []byte(text + "\r\n")}}); err != nil {
		return nil, err
	}
	if err = s.follow(ctx, s.cfg.Store.View(), running); err != nil && stream.Context().Err() == nil && ctx.Err() != nil {
		err = api.Errorf(api.CodeUnavailable, "process %s did not start within %s: %s", id, clientStart, p.Waiting)
	}
	return p, err
}

// stopClient stops a process after its session, also if the client has left.
func (s *Server) stopClient(ctx context.Context, id api.ProcessID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clientStop)
	defer cancel()
	stop := state.StopProcess{Process: id, Cause: api.StopObsolete, Reason: "its session has ended"}
	_, err := s.propose(ctx, s.request(ctx, ""), "stop", stop)
	if err != nil && api.CodeOf(err) != api.CodeConflict { // it has ended already
		s.cfg.Log.Warn("process with client programs not stopped; its node stops it", "process", id, "err", err)
	}
}

// describeClient adds how sessions reach a resource: the service that stands for it, its port, and the commands of its
// type. ElastiCache refuses the command that exports a cache.
func describeClient(info *api.ResourceInfo, r *state.ManagedResource) {
	kind, _ := managed.KindOf(r.Type, "")
	at, err := url.Parse(r.Address)
	if err != nil || kind.Port == 0 || !r.Usable() {
		return
	}
	info.Client = r.Name.Service()
	info.Port, _ = strconv.Atoi(at.Port()) // an address of a service with a port has one
	shell := func(script string) []string {
		if script == "" {
			return nil
		}
		return []string{"sh", "-c", script}
	}
	has := engines.Of(kind.Plain).Tools()
	info.Console = shell(has.Console)
	if kind.Service == managed.RDS {
		info.Export, info.Import = shell(has.Export), shell(has.AddingImport(wayBackAtAWS(r)))
	}
}

// wayBackAtAWS returns the option that restores a database after an import has stopped halfway. It is "" if that cannot
// happen to its type, or if its backups are turned off.
func wayBackAtAWS(r *state.ManagedResource) string {
	kind, _ := managed.KindOf(r.Type, "")
	if engines.Of(kind.Plain).Dump.InTransaction || r.Actual()[managed.BackupDays] == "0" {
		return ""
	}
	return managed.RestoreFrom + ": " + string(r.Name)
}
