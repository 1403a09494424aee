package control

import (
	"cmp"
	"context"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/api/rackfile"
	"slipway/raftstore/state"
)

// sections returns the parts of a file, each after those that it may refer to.
func (s *Server) sections() []filePart {
	return []filePart{
		s.settingsSection(), s.poolSection(), s.queueSection(), s.teamSection(), s.appSection(), s.appTeamSection(),
		s.providerSection(), s.ruleSection(), s.sharedSection(), s.channelSection(), s.gitHostSection(),
		s.pipelineSection(), s.gitSection(), s.previewSection(),
	}
}

// only returns an object that may be nil as a section, under no name.
func only[V any](object *V) map[string]V {
	if object == nil {
		return map[string]V{}
	}
	return map[string]V{"": *object}
}

func (s *Server) settingsSection() filePart {
	return section[rackfile.Settings]{
		path: "settings",
		in:   func(f *rackfile.File) map[string]rackfile.Settings { return only(f.Settings) },
		into: func(f *rackfile.File, all map[string]rackfile.Settings) { f.Settings = new(all[""]) },
		read: func(v *state.View) (map[string]rackfile.Settings, error) {
			now := v.Settings()
			return only(&rackfile.Settings{
				KeepReleases: now.KeepReleases, KeepReleasesDays: now.KeepReleasesDays, TrustedProxies: now.TrustedProxies,
				ProxySetsProto: now.ProxySetsProto, PublicHTTPS: now.PublicHTTPS, KeepAlive: rackfile.Span(now.KeepAlive),
				UserNamespaces: now.UserNamespaces, Console: v.Rack().Console, RegistryMirrors: now.RegistryMirrors,
				BucketLag: rackfile.Span(now.BucketLag),
			}), nil
		},
		put: func(ctx context.Context, _ string, want rackfile.Settings) error {
			_, err := s.propose(ctx, s.request(ctx, ""), "", state.PutSettings{Settings: api.RackSettings{
				KeepReleases: want.KeepReleases, KeepReleasesDays: want.KeepReleasesDays, UserNamespaces: want.UserNamespaces,
				RegistryMirrors: want.RegistryMirrors,
				BucketLag:       time.Duration(want.BucketLag),
				RouterSettings: api.RouterSettings{TrustedProxies: want.TrustedProxies, ProxySetsProto: want.ProxySetsProto,
					PublicHTTPS: want.PublicHTTPS, KeepAlive: time.Duration(want.KeepAlive)},
			}})
			if err == nil && want.Console != "" { // logins and webhooks need it, so only its own command ends it
				err = s.PublishConsole(ctx, &pb.PublishConsoleRequest{Name: want.Console})
			}
			return err
		},
	}
}

func (s *Server) poolSection() filePart {
	return section[rackfile.Pool]{
		path: "pools.*",
		in:   func(f *rackfile.File) map[string]rackfile.Pool { return f.Pools },
		into: func(f *rackfile.File, all map[string]rackfile.Pool) { f.Pools = all },
		read: s.readPools, put: s.putFilePool,
		remove:  func(ctx context.Context, name string) error { return s.putFilePool(ctx, name, rackfile.Pool{}) },
		address: func(p rackfile.Pool) string { return cmp.Or(p.Growth, &rackfile.Growth{}).URL },
	}
}

func (s *Server) readPools(v *state.View) (map[string]rackfile.Pool, error) {
	all := map[string]rackfile.Pool{}
	for _, p := range s.pools(v) {
		one := rackfile.Pool{TargetGroups: p.TargetGroups}
		if p.Strategy != api.BinPack {
			one.Strategy = p.Strategy
		}
		if g := p.Growth; g != nil {
			fleet, _ := v.Fleet(p.Name) // it has the growth
			secret, err := s.secrets.Webhook(fleet)
			if err != nil {
				return nil, err
			}
			one.Growth = &rackfile.Growth{Provider: g.Provider, Min: g.Min, Max: g.Max, Headroom: g.Headroom,
				Program: g.Program, URL: g.URL, Secret: rackfile.Secret(secret), Group: g.Group, Idle: rackfile.Span(g.Idle),
				Price: g.Price}
		}
		if one.Strategy != "" || one.Growth != nil || len(one.TargetGroups) > 0 {
			all[string(p.Name)] = one
		}
	}
	return all, nil
}

func (s *Server) putFilePool(ctx context.Context, name string, want rackfile.Pool) error {
	set := pools.Settings{Pool: api.Pool{Name: api.PoolName(name), Strategy: cmp.Or(want.Strategy, api.BinPack)}}
	for _, now := range s.pools(s.cfg.Store.View()) {
		if now.Name == set.Name {
			set.Manual = now.Growth != nil && want.Growth == nil
			if len(now.TargetGroups) > 0 {
				set.TargetGroups = &[]string{}
			}
		}
	}
	if len(want.TargetGroups) > 0 {
		set.TargetGroups = &want.TargetGroups
	}
	if g := want.Growth; g != nil {
		set.Secret, set.Growth = string(g.Secret), &pools.Growth{Provider: g.Provider, Min: g.Min, Max: g.Max,
			Headroom: g.Headroom, Program: g.Program, URL: g.URL, Group: g.Group, Price: g.Price,
			Idle: cmp.Or(time.Duration(g.Idle), pools.IdleDefault)}
	}
	_, err := s.PutPool(ctx, &pb.PutPoolRequest{Pool: pb.Marshal(set)})
	return err
}

func (s *Server) queueSection() filePart {
	return section[rackfile.Queue]{
		path: "queues.*",
		in:   func(f *rackfile.File) map[string]rackfile.Queue { return f.Queues },
		into: func(f *rackfile.File, all map[string]rackfile.Queue) { f.Queues = all },
		read: func(v *state.View) (map[string]rackfile.Queue, error) {
			all := map[string]rackfile.Queue{}
			for _, q := range v.Queues() {
				if q.Queue != (api.Queue{Name: api.DefaultQueue}) {
					all[string(q.Name)] = rackfile.Queue{Tasks: q.Tasks, CPU: q.CPU, Memory: rackfile.Size(q.Memory),
						PerNode: q.PerNode, Priority: q.Priority}
				}
			}
			return all, nil
		},
		put: func(ctx context.Context, name string, q rackfile.Queue) error {
			return s.PutQueue(ctx, &pb.QueueRequest{Queue: pb.Marshal(api.Queue{Name: api.QueueName(name), Tasks: q.Tasks,
				CPU: q.CPU, Memory: api.Bytes(q.Memory), PerNode: q.PerNode, Priority: q.Priority})})
		},
		remove: func(ctx context.Context, name string) error {
			r := &pb.QueueRequest{Queue: pb.Marshal(api.Queue{Name: api.QueueName(name)})}
			if api.QueueName(name) == api.DefaultQueue {
				return s.PutQueue(ctx, r)
			}
			return s.RemoveQueue(ctx, r)
		},
	}
}

func (s *Server) teamSection() filePart {
	return section[rackfile.Team]{
		path: "teams.*",
		in:   func(f *rackfile.File) map[string]rackfile.Team { return f.Teams },
		into: func(f *rackfile.File, all map[string]rackfile.Team) { f.Teams = all },
		read: func(v *state.View) (map[string]rackfile.Team, error) {
			all := map[string]rackfile.Team{}
			for t := range v.Teams() {
				q := t.Quota
				all[string(t.Name)] = rackfile.Team{CPU: q.CPU, Memory: (*rackfile.Size)(q.Memory), Disk: (*rackfile.Size)(q.Disk),
					GPUs: q.GPUs, Apps: q.Apps, Previews: q.Previews, Priority: q.Priority, Series: q.Series, Pools: q.Pools,
					NFS: t.Shares, Privileged: t.Privileged}
			}
			return all, nil
		},
		put: func(ctx context.Context, name string, t rackfile.Team) error {
			_, exists := s.cfg.Store.View().Team(api.TeamName(name))
			_, err := s.PutTeam(ctx, &pb.PutTeamRequest{Create: !exists, Team: pb.Marshal(api.Team{
				Name: api.TeamName(name), Shares: t.NFS, Privileged: t.Privileged,
				Quota: api.Quota{CPU: t.CPU, Memory: (*api.Bytes)(t.Memory), Disk: (*api.Bytes)(t.Disk), GPUs: t.GPUs,
					Apps: t.Apps, Previews: t.Previews, Priority: t.Priority, Series: t.Series, Pools: t.Pools},
			})})
			return err
		},
		remove: func(ctx context.Context, name string) error { return s.RemoveTeam(ctx, &pb.TeamRequest{Team: name}) },
	}
}

func (s *Server) providerSection() filePart {
	return section[rackfile.Provider]{
		path: "logins.provider",
		in: func(f *rackfile.File) map[string]rackfile.Provider {
			if f.Logins == nil {
				return nil
			}
			return only(f.Logins.Provider)
		},
		into: func(f *rackfile.File, all map[string]rackfile.Provider) {
			if p, ok := all[""]; ok {
				f.Logins.Provider = &p
			}
		},
		read: func(v *state.View) (map[string]rackfile.Provider, error) {
			p, ok := v.LoginProvider()
			if !ok {
				return nil, nil
			}
			secret, err := s.secrets.LoginProvider(p)
			return only(&rackfile.Provider{LoginProvider: p.LoginProvider, ClientSecret: rackfile.Secret(secret)}), err
		},
		put: func(ctx context.Context, _ string, p rackfile.Provider) error {
			if rack := s.cfg.Store.View().Rack(); p.Console == "" && rack.Console != "" {
				p.Console = rack.URL(rack.ConsoleHost())
			}
			_, err := s.PutLoginProvider(ctx,
				&pb.PutLoginProviderRequest{Provider: pb.Marshal(p.LoginProvider), ClientSecret: string(p.ClientSecret)})
			return err
		},
		remove: func(ctx context.Context, _ string) error {
			for r := range s.cfg.Store.View().LoginRules() {
				if r.Subject != "" { // it would go too
					return api.Errorf(api.CodeConflict, "login rule %s is for a subject of it", r.Name)
				}
			}
			return s.RemoveLoginProvider(ctx, &pb.RemoveLoginProviderRequest{})
		},
		address: func(p rackfile.Provider) string { return p.Issuer + " " + p.ClientID },
	}
}

func (s *Server) ruleSection() filePart {
	return section[rackfile.Rule]{
		path: "logins.rules.*",
		in: func(f *rackfile.File) map[string]rackfile.Rule {
			switch {
			case f.Logins == nil:
				return nil
			case f.Logins.Rules == nil:
				return map[string]rackfile.Rule{}
			}
			return f.Logins.Rules
		},
		into: func(f *rackfile.File, all map[string]rackfile.Rule) { f.Logins.Rules = all },
		read: func(v *state.View) (map[string]rackfile.Rule, error) {
			all := map[string]rackfile.Rule{}
			for r := range v.LoginRules() {
				all[r.Name] = rackfile.Rule{Group: r.Group, Domain: r.Domain, Subject: r.Subject, Jobs: r.Jobs, Role: r.Role,
					Apps: r.Apps, Teams: r.Teams}
			}
			return all, nil
		},
		put: func(ctx context.Context, name string, r rackfile.Rule) error {
			_, err := s.PutLoginRule(ctx, &pb.PutLoginRuleRequest{Rule: pb.Marshal(api.LoginRule{Name: name, Group: r.Group,
				Domain: r.Domain, Subject: r.Subject, Jobs: r.Jobs, Role: r.Role, Apps: r.Apps, Teams: r.Teams})})
			return err
		},
		remove: func(ctx context.Context, name string) error {
			return s.RemoveLoginRule(ctx, &pb.LoginNameRequest{Name: name})
		},
	}
}

// ownedName returns the key of a shared variable or a channel in a file.
func ownedName(k api.ChannelKey) string { return strings.TrimPrefix(k.Owner()+"/"+k.Name, "/") }

// ownerIn reads what ownedName returns.
func ownerIn(key string) api.ChannelKey {
	owner, name, owned := strings.Cut(key, "/")
	switch team, isTeam := strings.CutPrefix(owner, "team:"); {
	case !owned || team == "":
		return api.ChannelKey{Name: key}
	case isTeam:
		return api.ChannelKey{Team: api.TeamName(team), Name: name}
	}
	return api.ChannelKey{App: api.AppName(owner), Name: name}
}

func (s *Server) sharedSection() filePart {
	return section[rackfile.Secret]{
		path: "shared.*", protected: isUnlistedShared,
		in:   func(f *rackfile.File) map[string]rackfile.Secret { return f.Shared },
		into: func(f *rackfile.File, all map[string]rackfile.Secret) { f.Shared = all },
		read: func(v *state.View) (map[string]rackfile.Secret, error) {
			all := map[string]rackfile.Secret{}
			for shared := range v.AllShared() {
				name, own := strings.CutPrefix(shared.Reference, api.SharedPrefix)
				if !own { // it follows a secret store
					continue
				}
				value, err := s.secrets.Shared(shared)
				if err != nil {
					return nil, err
				}
				all[ownedName(api.ChannelKey{Team: shared.Team, Name: name})] = rackfile.Secret(value)
			}
			return all, nil
		},
		put: func(ctx context.Context, key string, value rackfile.Secret) error {
			k := ownerIn(key)
			if k.App != "" {
				return api.Errorf(api.CodeInvalid, "a shared variable is NAME, or team:TEAM/NAME")
			}
			return s.PutSharedVariable(ctx, &pb.SharedVariableRequest{Team: string(k.Team), Name: k.Name, Value: string(value)})
		},
		remove: func(ctx context.Context, key string) error {
			return s.RemoveSharedVariable(ctx, &pb.SharedVariableRequest{Team: string(ownerIn(key).Team),
				Name: ownerIn(key).Name})
		},
	}
}

func (s *Server) channelSection() filePart {
	return section[rackfile.Channel]{
		path: "channels.*", protected: isUnlistedChannel,
		in:   func(f *rackfile.File) map[string]rackfile.Channel { return f.Channels },
		into: func(f *rackfile.File, all map[string]rackfile.Channel) { f.Channels = all },
		read: func(v *state.View) (map[string]rackfile.Channel, error) {
			all := map[string]rackfile.Channel{}
			for c := range v.Channels() {
				if a, ofApp := v.App(c.App); ofApp && !lasts(a) {
					continue
				}
				to, err := s.secrets.Channel(c)
				if err != nil {
					return nil, err
				}
				if c.Kind != api.ChannelWebhook {
					to.Secret = ""
				}
				all[ownedName(c.ChannelKey)] = rackfile.Channel{Kind: c.Kind, URL: rackfile.Secret(to.URL),
					Secret: rackfile.Secret(to.Secret), CA: to.Roots, Deployments: c.Deployments}
			}
			return all, nil
		},
		put: s.putFileChannel,
		remove: func(ctx context.Context, key string) error {
			k := ownerIn(key)
			return s.RemoveChannel(ctx, &pb.ChannelRequest{App: string(k.App), Team: string(k.Team), Name: k.Name})
		},
	}
}

// putFileChannel stores a channel. One whose URL a deployer has chosen does not become that of an admin.
func (s *Server) putFileChannel(ctx context.Context, key string, want rackfile.Channel) error {
	v, k := s.cfg.Store.View(), ownerIn(key)
	if err := api.CheckName("channel", k.Name); err != nil {
		return err
	}
	c, err := s.newChannel(ctx, v, &pb.PutChannelRequest{
		App: string(k.App), Team: string(k.Team), Name: k.Name, Deployments: want.Deployments,
	}, api.ChannelTarget{URL: string(want.URL), Kind: want.Kind, Secret: string(want.Secret), Roots: want.CA})
	if err != nil {
		return err
	}
	if old, ok := v.Channel(k); ok && !old.Trusted {
		to, err := s.secrets.Channel(old)
		c.Trusted = err == nil && to.URL != string(want.URL)
	}
	_, err = s.propose(ctx, s.request(ctx, ""), "", state.PutChannel{Channel: c})
	return err
}

func (s *Server) gitHostSection() filePart {
	return section[rackfile.GitHost]{
		path: "git_hosts.*",
		in:   func(f *rackfile.File) map[string]rackfile.GitHost { return f.GitHosts },
		into: func(f *rackfile.File, all map[string]rackfile.GitHost) { f.GitHosts = all },
		read: func(v *state.View) (map[string]rackfile.GitHost, error) {
			all := map[string]rackfile.GitHost{}
			for h := range v.GitHosts() {
				secrets, err := s.secrets.GitHost(h)
				if err != nil {
					return nil, err
				}
				all[h.Name] = rackfile.GitHost{Kind: h.Kind, URL: h.URL, AppID: h.AppID, Allow: h.Allow,
					Credential: rackfile.Secret(secrets.Credential), Poll: rackfile.Span(h.Poll), HookURL: h.HookURL, CA: h.Roots}
			}
			return all, nil
		},
		put: func(ctx context.Context, name string, h rackfile.GitHost) error {
			if err := api.CheckName("git host", name); err != nil {
				return err
			}
			_, err := s.PutGitHost(ctx, &pb.GitHostRequest{Credential: string(h.Credential), Host: pb.Marshal(api.GitHost{
				Name: name, Kind: h.Kind, URL: h.URL, AppID: h.AppID, Allow: h.Allow, Poll: time.Duration(h.Poll),
				HookURL: h.HookURL, Roots: h.CA,
			})})
			return err
		},
		remove: func(ctx context.Context, name string) error {
			return s.RemoveGitHost(ctx, &pb.GitHostRequest{Host: pb.Marshal(api.GitHost{Name: name})})
		},
		address: func(h rackfile.GitHost) string { return strings.TrimRight(h.URL, "/") },
	}
}
