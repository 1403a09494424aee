package git

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// Fetch is what the leader knows about the build task of a run.
type Fetch struct {
	Running bool
	// Waits says which other fetches it waits for, and Problem why its last attempt has failed.
	Waits, Problem string
	// Read has the commit, once it has arrived from a repository without a git host. If the commit asks to be skipped,
	// its first parents follow.
	Read []Head
}

// directHost stands for the host in the authors of commits that come from a repository without a git host.
const directHost = "git"

// Polled reports whether a run has only what a poll finds out without a git host: a hash, but no message or author.
func Polled(g *state.GitConnection, r *api.GitRun) bool {
	return g.Remote != nil && r.Author == Actor(directHost, "")
}

// Described returns a run with the title and the author of its commit. A person who has started it stays its author.
func Described(g *state.GitConnection, r api.GitRun, commit Head) *api.GitRun {
	r.Title = commit.Title
	if Polled(g, &r) {
		r.Author = Actor(directHost, commit.Author)
	}
	return &r
}

// unread reports whether the commit of a run may still turn out to ask to be skipped. Such a run stops no older one.
func (p *pass) unread(r *api.GitRun) bool {
	_, built := p.v.Build(r.Build)
	return Polled(p.g, r) && !built && (p.Fetches[r.Number].Read == nil || r.Status == api.RunSkipped)
}

// fetch lets a queued run of the branch fetch its commit. An app downloads one unread commit at a time: one that is
// under way goes on, and otherwise the newest is first.
func (p *pass) fetch(r *api.GitRun) {
	own := p.Fetches[r.Number]
	if !p.unread(r) && p.olderBuilds(r) {
		if own.Running && p.g.Remote != nil { // it keeps what it has fetched, until those builds have stopped
			p.fetching = r.Number
			p.build(r)
		}
		return
	}
	first := p.fetching
	for _, other := range p.runs {
		if other.Number < r.Number && p.unread(r) && p.unread(other) && other.Status == api.RunQueued &&
			p.Fetches[other.Number].Running {
			first = other.Number
		}
	}
	if first != 0 && !own.Running {
		p.move(r, api.RunQueued, fmt.Sprintf("waits for the fetch of run %d", first))
		return
	}
	p.fetching = r.Number
	p.build(r)
	if !p.unread(r) {
		p.Cleared = r.Number
	}
}

// build asks for the build task of a run, and says what keeps that from getting on.
func (p *pass) build(r *api.GitRun) {
	own := p.Fetches[r.Number]
	p.move(r, api.RunQueued, cmp.Or(own.Waits, own.Problem))
	p.task(Build, r.Number)
}

// describe records what the fetch of a run has read, and ends the run if its commit asks to be skipped.
func (p *pass) describe() {
	for i, r := range p.runs {
		history := p.Fetches[r.Number].Read
		if history == nil || r.Status != api.RunQueued {
			continue
		}
		move := state.MoveGitRun{App: r.App, Number: r.Number, Status: r.Status, Message: r.Message}
		skip := Polled(p.g, r) && r.Tag == "" && history[0].Skip && p.skip(i, history)
		if skip {
			move.Status, move.Message = api.RunSkipped, skipMessage
		}
		now := Described(p.g, *r, history[0])
		if !skip && now.Title == r.Title && now.Author == r.Author {
			continue
		}
		move.Title, move.Author, move.Skip = now.Title, now.Author, skip
		p.do(move)
		return
	}
}

// skip reports whether the run with an index is skipped, as its commit asks. The newest commit before it that does not
// ask for that gets a run, unless it has one: the rack may never have seen that commit as the head.
func (p *pass) skip(index int, history []Head) bool {
	r := p.runs[index]
	counts := func(other *api.GitRun) bool {
		return !other.Skip && !(p.unread(other) && (other.Status == api.RunSkipped || other.Status == api.RunSuperseded))
	}
	if slices.ContainsFunc(p.runs[:index], counts) { // a newer run has these changes too
		return true
	}
	last := ""
	if i := slices.IndexFunc(p.runs[index+1:], counts); i >= 0 && !r.Forced {
		last = p.runs[index+1+i].Commit
	}
	at := slices.IndexFunc(history, func(h Head) bool { return !h.Skip || h.Commit == last })
	if at < 0 || history[at].Commit == last {
		return !r.Forced // a new connection needs something to run
	}
	run := p.runOf(history[at], false)
	run.App, run.Forced, run.Status, run.Build = r.App, r.Forced, api.RunWaiting, p.IDs.Build()
	p.do(state.StartGitRun{Run: run, After: new(p.g.Runs), Behind: true})
	return true
}
