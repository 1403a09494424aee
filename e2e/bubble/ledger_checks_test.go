package bubble

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/raftstore/state"
)

// pauses is how long each kind of operation may keep the app from writing, with the times of the ledger. A restart takes
// about 2.5 s. An upgrade has two, and a dump and a load between them; a drain may move the volume and the database.
var pauses = map[api.OperationKind]time.Duration{
	api.OpBuild:      3 * time.Second,  // its deployment
	api.OpStop:       12 * time.Second, // with a dump, its proof, and the next start
	api.OpRename:     12 * time.Second, // there and back
	api.OpAWSMove:    6 * time.Second,
	api.OpDeployment: 3 * time.Second, api.OpRestore: 3 * time.Second, api.OpRevert: 3 * time.Second,
	api.OpMove: 3 * time.Second, api.OpPassword: 3 * time.Second, api.OpSwitch: 3 * time.Second,
	api.OpUpgrade: 11 * time.Second, api.OpDrain: 6 * time.Second,
	api.OpImport: 3 * time.Second,
}

// check checks the app after a round, and removes what the round has made. extra is a pause that the test has caused.
func (s *ledgerApp) check(extra time.Duration) {
	s.t.Helper()
	if s.movedToAWS() {
		s.checkAtAWS()
		return
	}
	var events []api.Event
	s.must(nil, s.Events(s.ctx, client.EventQuery{App: "shop", Past: true, After: s.lastEvent}, func(e api.Event) error {
		events = append(events, e)
		return nil
	}))
	pause := s.longestPause(s.began) // while the ledger has what restores have taken
	s.checkUsers(events)
	for _, database := range []bool{true, false} {
		s.checkData(s.data("shop", database), events)
	}
	s.checkImports()
	limit := writeEvery + extra
	for _, b := range s.begun {
		limit += pauses[b.Kind]
		if b.Kind == api.OpClone && b.Status == api.OperationDone {
			s.checkClone(b)
		}
	}
	if pause > limit {
		s.errorf("the app did not write for %s, and may pause for %s", pause, limit)
	}
	s.checkNothingLeft()
	if s.t.Failed() {
		for _, e := range events {
			s.t.Log(e.At.Sub(s.began), e.Type, e.Object, e.Message)
		}
		s.t.FailNow()
	}
}

// checkUsers checks that the rack has neither replaced nor stopped data under a hook, a one-off, a timer or a task, nor
// under a deployment that was first.
func (s *ledgerApp) checkUsers(events []api.Event) {
	s.ledger.mu.Lock()
	defer s.ledger.mu.Unlock()
	for _, e := range events {
		files := e.Type == "restore.done" && !slices.ContainsFunc(events, // a database switches first, and is done later
			func(other api.Event) bool { return other.Type == "restore.switched" && other.Object == e.Object })
		takeData := []string{
			"restore.switched", "volume.reverted", "move.paused", "upgrade.paused", "import.switched",
		}
		if !files && !slices.Contains(takeData, e.Type) {
			continue
		}
		if len(s.begun) > 0 && s.begun[0].Kind == api.OpDeployment && s.begun[0].Ended.After(e.At) {
			s.errorf("%s of %s before the end of deployment %s", e.Type, e.Object, s.begun[0].ID)
		}
		for _, c := range s.ledger.users {
			if c.App == "shop" && c.began.Before(e.At) && (c.ended.IsZero() || c.ended.After(e.At)) {
				s.errorf("%s of %s while %s %s ran", e.Type, e.Object, c.Kind, c.Process)
			}
		}
	}
	s.ledger.users = nil
}

// replaces reports whether an operation has given a record older data.
func (b *begun) replaces(v *api.VolumeStatus) bool {
	return (b.Kind == api.OpRestore || b.Kind == api.OpRevert || b.Kind == api.OpImport) &&
		b.Status == api.OperationDone && slices.Contains(b.Volumes, v.ID)
}

// excuses reports whether a write may be missing, because the user has asked for older data. That of a copy may until
// the operation has ended. That of any other process only if the process, or its deployment, was asked for earlier.
func (s *ledgerApp) excuses(v *api.VolumeStatus, e *entry) bool {
	return e.at.After(s.opened) && slices.ContainsFunc(s.begun, func(b *begun) bool {
		switch {
		case !b.replaces(v):
			return false
		case e.by.Kind == api.KindService && b.Kind == api.OpRevert:
			return e.at.Before(b.at.Add(pauses[api.OpRevert]))
		case e.by.Kind == api.KindService:
			return !e.at.After(b.Ended)
		}
		earlier := s.begun[:slices.Index(s.begun, b)]
		return e.at.Before(b.Ended) && slices.ContainsFunc(earlier, func(first *begun) bool {
			deploys := first.Kind == api.OpBuild && b.at.After(first.at.Add(buildTime))
			return deploys || first.Kind == api.OpDeployment || state.IsUser(first.Kind)
		})
	})
}

// checkData checks that a record has what was acknowledged, and that a restore or a revert has gone back.
func (s *ledgerApp) checkData(v api.VolumeStatus, events []api.Event) {
	replaced := slices.ContainsFunc(s.begun, func(b *begun) bool { return b.replaces(&v) })
	if !replaced && slices.ContainsFunc(events, func(e api.Event) bool { return e.Type == "restore.done" && e.Object == v.Name() }) {
		s.errorf("%s was restored, but no operation says so", v.Name())
	}
	s.ledger.mu.Lock()
	defer s.ledger.mu.Unlock()
	has, lost := s.lines(v), 0
	s.ledger.acked = slices.DeleteFunc(s.ledger.acked, func(e entry) bool {
		if e.into.App != "shop" || e.row != (v.Resource != "") || has[e.line] {
			return false
		}
		if lost++; !s.excuses(&v, &e) && (e.at.After(s.began) || !s.prepared(&e)) {
			s.errorf("%s is lost, which %s %s wrote at %s, with %s %s on %s, begun at %s", e.line, e.by.Kind, e.by.Process,
				e.at.Sub(s.began), e.into.Kind, e.into.Process, e.into.node, e.into.began.Sub(s.began))
		}
		return true
	})
	if replaced && lost == 0 {
		s.errorf("%s still has all that was written after its backup", v.Name())
	}
}

// prepared reports whether the restore that prepares a revert may have taken a write.
func (s *ledgerApp) prepared(e *entry) bool { return s.backup.ID != "" && e.at.After(s.opened) }

// checkClone checks that a clone has what its origin had before, and removes it.
func (s *ledgerApp) checkClone(b *begun) {
	for _, database := range []bool{true, false} {
		has := s.lines(s.data(api.AppName(b.Object), database))
		s.ledger.with(func() {
			for _, e := range s.ledger.acked {
				if e.by.App == "shop" && e.row == database && e.at.Before(b.at) && !has[e.line] && !s.prepared(&e) {
					s.errorf("the clone lacks %s, which was written at %s", e.line, e.at.Sub(s.began))
					return
				}
			}
		})
	}
	s.must(nil, s.DeleteApp(s.ctx, api.AppName(b.Object)))
}

// checkNothingLeft deletes the older generations. Then the rack and its nodes must have only what the app needs.
func (s *ledgerApp) checkNothingLeft() {
	var left string
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(lookEvery + time.Since(began)/4) { // virtual time
		if left = cmp.Or(s.olderGenerations(), s.leftInState(), s.leftOnNodes()); left == "" {
			return
		}
	}
	s.errorf("this is left: %s", left)
}

func (s *ledgerApp) olderGenerations() string {
	for _, database := range []bool{true, false} {
		if v := s.data("shop", database); len(v.Older) > 0 {
			if _, err := s.PruneVolume(s.ctx, "shop", v.ID, 0); err != nil {
				return err.Error()
			}
		}
	}
	return ""
}

func (s *ledgerApp) leftInState() string {
	processes, err1 := s.Processes(s.ctx, client.ProcessFilter{})
	backups, err2 := s.AppBackups(s.ctx, "shop")
	apps, err3 := s.Apps(s.ctx)
	troubles, err4 := s.Troubles(s.ctx, "shop")
	s.must(nil, errors.Join(err1, err2, err3, err4))
	for _, p := range processes {
		ours := p.App == "shop" || p.App == "guest"
		if !ours || p.Kind != api.KindService && p.Kind != api.KindStandby || p.Status != "running" {
			return fmt.Sprintf("%+v", p)
		}
	}
	for _, b := range backups {
		if b.Clone != "" {
			return fmt.Sprintf("%+v", b)
		}
	}
	troubles = slices.DeleteFunc(troubles, s.expected)
	if len(apps) != 1+s.guests || len(troubles) > 0 {
		return fmt.Sprintf("%d apps, and the troubles %+v", len(apps), troubles)
	}
	return ""
}

// expected reports whether a trouble is about an operation that has failed, in this round or before.
func (s *ledgerApp) expected(t api.Trouble) bool {
	return s.disturbed && !t.Urgent && (t.State == "failed" || t.State == "untried")
}

func (s *ledgerApp) leftOnNodes() string {
	kept, copies := map[string]bool{}, 1+s.guests // of web and the guest
	for _, database := range []bool{true, false} {
		v := s.data("shop", database)
		copies += 1 + len(v.Standbys)
		for _, g := range v.All() {
			kept[filepath.Join(s.machines[g.NodeName].dir, "volumes", g.Directory, string(v.Service))] = true
		}
	}
	for _, m := range s.machines {
		copies -= len(m.services())
		found, _ := filepath.Glob(filepath.Join(m.dir, "volumes", "shop*", "*")) // the pattern is valid
		for _, dir := range found {
			if !kept[dir] && !strings.HasPrefix(filepath.Base(dir), ".") {
				return dir
			}
		}
	}
	if copies != 0 {
		return fmt.Sprint(-copies, " more containers")
	}
	return ""
}
