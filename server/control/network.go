package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/isolation"
	"slipway/raftstore/state"
	"slipway/server/dispatch/callers"
	"slipway/server/panics"
)

const (
	// callsMax limits the wait for the nodes, and callsWhyMax that of an explanation, which has more to say.
	callsMax, callsWhyMax = 10 * time.Second, 3 * time.Second
	// callsAtOnce is how many nodes are asked at the same time.
	callsAtOnce = 128
	// refusalsFor is how long an explanation names a refusal.
	refusalsFor = 24 * time.Hour
)

// CloseNetwork closes an app or opens it, or removes or adds one of its allowances.
func (s *Server) CloseNetwork(ctx context.Context, r *pb.CloseNetworkRequest) error {
	cmd := state.CloseNetwork{App: api.AppName(r.GetApp()), Outgoing: r.GetOutgoing(), Closed: r.GetClosed()}
	switch {
	case r.GetCaller() != "" || r.GetService() != "":
		return s.setAllowance(ctx, r)
	case !r.GetRack():
		return s.changeApp(ctx, r.GetApp(), r.GetRequestId(), cmd)
	case cmd.App != "" || cmd.Outgoing:
		return api.Errorf(api.CodeInvalid, "the rack is closed as a whole; name no app and no direction with it")
	}
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), cmd.Type(), cmd)
	return err
}

// setAllowance adds or removes an allowance.
func (s *Server) setAllowance(ctx context.Context, r *pb.CloseNetworkRequest) error {
	if r.GetCaller() == "" || r.GetService() == "" || r.GetRack() || r.GetOutgoing() {
		return api.Errorf(api.CodeInvalid, "an allowance needs an app, its service and a caller, and nothing else")
	}
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return err
	}
	_, spec, err := findService(v, a, r.GetService())
	if err != nil {
		return err
	}
	if spec.Closed && !r.GetClosed() {
		return api.Errorf(api.CodeConflict, "%s/%s has an allow list, which decides who may call it; add %s to that list "+
			"in the manifest of %[1]s", a.Name, spec.Name, r.GetCaller())
	}
	return s.changeApp(ctx, r.GetApp(), r.GetRequestId(), state.SetAllowance{App: a.Name, Allowed: !r.GetClosed(),
		Allowance: api.Allowance{From: api.AppName(r.GetCaller()), Service: spec.Name}})
}

// GetNetwork says who may call whom, and asks the nodes who has.
func (s *Server) GetNetwork(ctx context.Context, r *pb.AppRequest) (*api.Network, error) {
	v, err := s.read(ctx)
	if err == nil && r.GetApp() != "" {
		_, err = s.findApp(ctx, v, r.GetApp())
	}
	if err != nil {
		return nil, err
	}
	p, err := s.policy(v)
	if err != nil {
		return nil, err
	}
	return document(s.network(ctx, v, &p, api.AppName(r.GetApp()), callsMax), nil)
}

func (s *Server) policy(v *state.View) (isolation.Policy, error) {
	return (&callers.Reader{Secrets: s.secrets.Release}).Policy(v, state.Everything())
}

// network describes the network for an app, or for all. It waits for the nodes for some time.
func (s *Server) network(
	ctx context.Context, v *state.View, p *isolation.Policy, app api.AppName, limit time.Duration,
) api.Network {
	reports, missing := askEachNode[isolation.Report](ctx, s.cfg.Agents, v, isolation.StreamKind, "", limit)
	for _, node := range lagging(reports, p) {
		missing[node] = "it does not have the newest rules yet"
	}
	visible := func(app api.AppName) bool { return s.cfg.Callers.Visible(ctx, app) }
	n := callers.Describe(v, p, callsIn(reports), callers.Question{App: app, Visible: visible})
	n.Behind = map[string]string{}
	for node, why := range missing {
		n.Behind[v.NodeName(node)] = why
	}
	return n
}

// askEachNode asks the firewalls of the nodes a question. It returns the answers that arrive in time, and why the
// others are missing. A node that has never started has neither.
func askEachNode[T isolation.Report | isolation.Survey](
	ctx context.Context, agents Agents, v *state.View, kind, query string, limit time.Duration,
) (answers map[api.NodeID]T, missing map[api.NodeID]string) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var (
		mu     sync.Mutex
		asking errgroup.Group
	)
	answers, missing = map[api.NodeID]T{}, map[api.NodeID]string{}
	asking.SetLimit(callsAtOnce)
	for n := range v.Nodes() {
		if n.Capacity.CPU == 0 {
			continue
		}
		asking.Go(func() error {
			defer panics.Recover(ctx)
			answer, err := askFirewall[T](ctx, agents, n, &pb.Open{Kind: kind, Query: []byte(query)})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				missing[n.ID] = err.Error()
			} else {
				answers[n.ID] = answer
			}
			return nil
		})
	}
	_ = asking.Wait() // none returns an error
	return answers, missing
}

func askFirewall[T isolation.Report | isolation.Survey](
	ctx context.Context, agents Agents, n *api.Node, question *pb.Open,
) (answer T, err error) {
	if why := unaskable(n); why != "" {
		return answer, errors.New(why)
	}
	return askNode[T](ctx, agents, n.ID, question)
}

// unaskable returns why the firewall of a node cannot answer; "" if it may.
func unaskable(n *api.Node) string {
	if n.Status != api.NodeReady {
		return "it is " + string(n.Status)
	}
	return n.NoIsolation()
}

func callsIn(reports map[api.NodeID]isolation.Report) (calls []api.Call) {
	for _, report := range reports {
		calls = append(calls, report.Calls...)
	}
	return calls
}

// lagging returns the nodes that enforce another policy.
func lagging(reports map[api.NodeID]isolation.Report, p *isolation.Policy) (nodes []api.NodeID) {
	digest := p.Digest()
	for node, report := range reports {
		if report.Policy != digest {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// explainRefusals adds the recent refusals of calls from and to an app, or one of its services or processes.
func (s *Server) explainRefusals(ctx context.Context, w *whyBuilder, a *api.App, id string) {
	var service api.ServiceName // all, for a deployment may fail because any of them was refused
	if p, ok := w.view.Process(api.ProcessID(id)); ok {
		service = p.Service
	} else if _, spec, err := findService(w.view, a, id); err == nil {
		service = spec.Name
	}
	p, _ := s.policy(w.view) // without a link that cannot be read, as nodes have it
	if !p.Guards() || len(w.view.AppNames()) < 2 {
		return
	}
	mine := func(app api.AppName, name api.ServiceName) bool {
		return app == a.Name && (service == "" || name == service)
	}
	var causes []api.Cause
	for _, c := range s.network(ctx, w.view, &p, a.Name, callsWhyMax).Calls {
		if w.At.Sub(c.LastRefused) > refusalsFor || c.Refusal == "" {
			continue
		}
		times := fmt.Sprintf("%d times", c.Refused)
		if c.Refused == 1 {
			times = "once"
		}
		if mine(c.FromApp, c.FromService) {
			causes = append(causes, api.Cause{At: c.LastRefused, Object: string(c.FromService),
				Text: fmt.Sprintf("was refused %s by %s: %s", times, party(c.App, c.Service), refusal(&c))})
		} else if mine(c.App, c.Service) {
			causes = append(causes, api.Cause{At: c.LastRefused, Object: string(c.Service),
				Text: fmt.Sprintf("refused %s %s: %s", party(c.FromApp, c.FromService), times, refusal(&c))})
		}
	}
	w.Causes = append(causes, w.Causes...)
}

func party(app api.AppName, service api.ServiceName) string {
	if app == "" {
		return "another app"
	}
	return fmt.Sprintf("%s of app %s", service, app)
}

// refusal says why a call is refused, and what would allow it.
func refusal(c *api.Call) string {
	switch caller := cmp.Or(string(c.FromApp), "that app"); {
	case c.Refusal == string(isolation.ByManifest):
		return "allow in the manifest of the service does not list " + caller
	case c.Refusal != string(isolation.Confined):
		return fmt.Sprintf("%s; list %s under allow of the service, or link it if it is a shared resource",
			callers.Cause(c), caller)
	case c.FromApp == "":
		return "it may call no other app"
	}
	return fmt.Sprintf("%s may call no other app; an admin can change that: slipway apps network open %[1]s --outgoing",
		c.FromApp)
}

// checkClosedLinks refuses variables that would link an app to a closed shared resource which the caller cannot access.
// Otherwise everybody could allow their own app.
func (s *Server) checkClosedLinks(ctx context.Context, v *state.View, app api.AppName, set map[string]string) error {
	for _, k := range callers.Targets(set) {
		team := v.TeamOf(k.App)
		foreign := team != nil && team != v.TeamOf(app)
		if !callers.Shared(v, k) || !foreign && s.cfg.Callers.Visible(ctx, k.App) {
			continue
		}
		p, err := s.policy(v)
		if err != nil {
			return err
		}
		using, err := s.appsUsing(v, k)
		if err != nil {
			return err
		}
		if p.ClosedBy(k) != isolation.None && p.Refuses(app, k) != isolation.None && !hasLink(v, app, using) {
			if foreign {
				return api.Errorf(api.CodeDenied, "a variable leads to resource %s, which is closed to apps outside its team; "+
					"that team can list %s under allow of the resource", k.App, app)
			}
			return api.Errorf(api.CodeDenied, "a variable leads to resource %s, which is closed, and your token cannot "+
				"access it; ask an admin: slipway rack resources link %[1]s -a %s", k.App, app)
		}
	}
	return nil
}

// hasLink reports whether an app is among those that use a shared resource, or is a clone of one in the same team.
// Whoever may clone an app can run commands in it, so the clone's link gives them nothing new.
func hasLink(v *state.View, app api.AppName, using []api.AppName) bool {
	a, ok := v.App(app)
	return slices.Contains(using, app) || ok && slices.Contains(using, a.Origin) && v.TeamOf(a.Origin) == v.TeamOf(app)
}
