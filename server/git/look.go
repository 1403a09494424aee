package git

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/git/githosts"
	"slipway/server/panics"
	"slipway/server/steps/git"
)

// HookPath is where the servers take the webhooks of a host, before its name.
const HookPath = "/hooks/git/"

const (
	pollDefault = time.Minute
	// checksPoll is how often the leader asks while a run waits for checks.
	checksPoll = 15 * time.Second
	// hintGap is the least time between two looks at a repository, however many webhooks name it.
	hintGap = 250 * time.Millisecond
	// At GitHub, a repository gets hintBurst looks at once, and then one in each hintSteady.
	hintBurst, hintSteady = 20, 15 * time.Second
	// hookAgain is the pause after a host has refused a webhook.
	hookAgain = time.Hour
	// looksMax limits the looks that run at once: at one git host, or of one team without a git host.
	looksMax = 8
)

// gapOf returns the time that each call of a look without a hint costs. GitHub allows an App 5,000 calls an hour.
func gapOf(kind api.GitKind) time.Duration {
	if kind == api.GitHub {
		return 1200 * time.Millisecond
	}
	return 300 * time.Millisecond
}

// host is the client of one version of a git host. It is nil if err says why there is none.
type host struct {
	*githosts.Host
	record *state.GitHost
	secret string
	err    error
	// Only the loop uses these. paid counts the calls for which free was moved, which is when it may poll again.
	looks int
	// lookingAt counts the looks by server, without a git host.
	lookingAt map[string]int
	paid      int64
	free      time.Time
}

func (h *host) close() {
	if h.Host != nil {
		h.Close()
	}
}

// noHost is the host of all repositories that are read directly.
const noHost = ""

// hostOf returns the host of a repository. Without a git host that has no client, and only paces the team's polls.
func (t *loop) hostOf(r *repo) *host {
	if r.host != noHost {
		return t.host(r.host)
	}
	if t.teams[r.lane.team] == nil {
		t.teams[r.lane.team] = &host{record: &state.GitHost{}, lookingAt: map[string]int{}}
	}
	return t.teams[r.lane.team]
}

// busy reports whether a repository has to wait until another look has ended.
func (h *host) busy(r *repo) bool {
	return h.looks >= looksMax || h.lookingAt[r.lane.server] >= serverMax
}

// count notes that a look at a server begins or, with -1, ends.
func (h *host) count(server string, change int) {
	h.looks += change
	if h.lookingAt == nil {
		return
	}
	if h.lookingAt[server] += change; h.lookingAt[server] == 0 {
		delete(h.lookingAt, server)
	}
}

func (t *loop) host(name string) *host {
	record, ok := t.Store.View().GitHost(name)
	if !ok {
		return &host{record: &state.GitHost{}, err: fmt.Errorf("git host %s was removed", name)}
	}
	if h := t.hosts[name]; h != nil && h.record == record {
		return h
	} else if h != nil {
		h.close()
	}
	secrets, err := t.Secrets.GitHost(record)
	h := &host{record: record, secret: secrets.Hook, err: err}
	if err == nil {
		h.Host, h.err = githosts.New(record.GitHost, secrets.Credential, t.Dial)
	}
	t.hosts[name] = h
	return h
}

type repoKey struct {
	host string
	id   int64
}

// repo is what the leader remembers of a repository. Several apps may follow it.
type repo struct {
	repoKey
	apps map[api.AppName]bool
	// lane is that of its only app, without a git host.
	lane lane
	seen *git.Seen
	// due is when it should be polled. urgent means that it does not wait for its turn.
	due time.Time
	// free is the earliest time for that. paid is when the looks so far would have ended at their steady rate.
	free, paid      time.Time
	urgent, looking bool
	failures        int
	// Only a look uses these.
	hookTried time.Time
	hookFor   string
	asked     map[int]askedPull
	// histories are by their first commit, and never change.
	histories map[string][]git.Head
	strayHook string
}

// askedPull remembers that a version of a pull request had no approval.
type askedPull struct {
	version string
	// first is when it was asked first. sure is set if it was asked again so much later that no comment can hide in the
	// same second.
	first time.Time
	sure  bool
	// unheeded is as in api.PullRequest.
	unheeded bool
}

// track returns what the leader remembers of a connection; nil if there is none.
func (t *loop) track(v *state.View, name api.AppName) *app {
	g, ok := v.GitConnection(name)
	a := t.apps[name]
	if a != nil && (!ok || a.repo.repoKey != repoKey{g.Host, g.RepositoryID}) {
		t.runTasks(context.Background(), name, a, nil)
		delete(a.repo.apps, name)
		if len(a.repo.apps) == 0 {
			delete(t.repos, a.repo.repoKey)
		}
		delete(t.apps, name)
		a = nil
	}
	if !ok {
		return nil
	}
	if a != nil {
		a.lane = laneOf(v, g) // an app can move to another team
		a.repo.lane = a.lane
		return a
	}
	k := repoKey{g.Host, g.RepositoryID}
	if t.repos[k] == nil {
		t.repos[k] = &repo{repoKey: k, apps: map[api.AppName]bool{}}
	}
	a = &app{repo: t.repos[k], lane: laneOf(v, g), tasks: map[git.Task]*attempt{}}
	a.repo.lane = a.lane
	if g.Remote != nil && g.Problem != "" { // the server may have refused the rack a moment ago
		a.repo.due = time.Now().Add(pollDefault)
	} else if last := v.LastGitRun(name, 0); last != nil && last.Status == api.RunWaiting {
		a.repo.urgent = true
	}
	a.repo.apps[name], t.apps[name] = true, a
	return a
}

// look starts the looks that are due, and returns how long it is until the next one.
func (t *loop) look(ctx context.Context) (next time.Duration) {
	t.takeHints()
	now, oldest := time.Now(), map[*host]*repo{}
	next = time.Hour
	for _, r := range t.repos {
		h := t.hostOf(r)
		switch other := oldest[h]; {
		case r.looking || h.busy(r): // the end of a look wakes the loop
		case r.urgent && now.Before(r.free):
			next = min(next, r.free.Sub(now))
		case r.urgent:
			t.begin(ctx, r)
		case other == nil || r.due.Before(other.due):
			oldest[h] = r
		}
	}
	for h, r := range oldest {
		if wait := max(r.due.Sub(now), h.free.Sub(now)); wait > 0 {
			next = min(next, wait)
		} else {
			h.free = now.Add(gapOf(h.record.Kind))
			t.begin(ctx, r)
			next = min(next, gapOf(h.record.Kind))
		}
	}
	return next
}

// takeHints marks the repositories that were named. A hint for one that is being looked at causes another look.
func (t *loop) takeHints() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k := range t.hints {
		if t.repos[k] == nil { // the loop may not have seen a new connection yet
			v := t.Store.View()
			for g := range v.GitConnections() {
				if k == (repoKey{g.Host, g.RepositoryID}) {
					t.track(v, g.App)
				}
			}
		}
		if r := t.repos[k]; r != nil {
			r.urgent = true
		}
	}
	clear(t.hints)
}

// begin starts a look, unless too many run. The end of one wakes the loop.
func (t *loop) begin(ctx context.Context, r *repo) {
	h, apps := t.hostOf(r), slices.Sorted(maps.Keys(r.apps))
	if h.busy(r) {
		return
	}
	server := r.lane.server
	h.count(server, 1)
	r.looking, r.urgent, r.free = true, false, time.Now().Add(hintGap)
	if h.record.Kind == api.GitHub { // each comment of a stranger is a hint
		r.paid = time.Now().Add(max(time.Until(r.paid), 0) + hintSteady)
		r.free = time.Now().Add(max(time.Until(r.paid)-hintBurst*hintSteady, hintGap))
	}
	v := t.Store.View()
	t.spawn(ctx, func() func() {
		seen := &git.Seen{Index: v.Index(), At: time.Now(), Heads: map[string]git.Head{}, Pulls: map[string][]git.Pull{},
			Checks: map[string]map[string]string{}, History: map[string][]git.Head{}, Unread: map[api.AppName]string{}}
		err := panics.Catch(ctx, func() error { return t.ask(ctx, v, r, h, apps, seen) })
		if err != nil {
			seen = &git.Seen{Index: seen.Index, Problem: err.Error(), Reason: api.ReasonOf(err)}
		}
		return func() {
			h.count(server, -1)
			t.end(r, h, seen, r.host == noHost || githosts.Refused(err))
		}
	})
}

// end records a look, and plans the next one. A git host that has failed is soon asked again. But servers count
// refusals and then block the whole rack, so if a failure may be one, patient is set, and the usual poll is next.
func (t *loop) end(r *repo, h *host, seen *git.Seen, patient bool) {
	now, poll := time.Now(), cmp.Or(h.record.Poll, pollDefault)
	r.looking, r.seen = false, seen
	if h.Host != nil { // all calls count, but polls never stop for long
		cost := time.Duration(h.Calls()-h.paid) * gapOf(h.Kind)
		h.paid, h.free = h.Calls(), now.Add(min(max(h.free.Sub(now)-gapOf(h.Kind), 0)+cost, poll+time.Minute))
	}
	r.failures++
	if seen.Problem == "" && len(seen.Unread) == 0 {
		r.failures = 0
	} else if !patient {
		poll = min(poll, again.After(r.failures+1))
	}
	for name := range r.apps {
		t.dirty[name] = true
		v := t.Store.View()
		g, ok := v.GitConnection(name)
		if last := v.LastGitRun(name, 0); ok && g.Wait && g.PausedBy == "" && seen.Problem == "" &&
			(last != nil && last.Status == api.RunWaiting || seen.Heads[g.Follows()].Commit != g.Head) {
			poll = min(poll, checksPoll)
		}
		if ok && seen.Index < g.Changed && (!patient || seen.Problem == "") { // it has asked too early
			r.urgent = true
		}
	}
	r.due = now.Add(poll)
}
