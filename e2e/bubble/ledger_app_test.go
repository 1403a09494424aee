package bubble

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/raftstore/state"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// ledgerApp is the usual app on three nodes, with a ledger. Its tests run one round after the other: a round begins some
// operations, waits for their end, and checks the app.
type ledgerApp struct {
	*rack
	rounds   int
	manifest string
	// guests is how many other apps write to its database.
	guests int
	// disturbed means that the test has made operations fail.
	disturbed bool
	round
}

// round is what has happened since the last check.
type round struct {
	name string
	// opened is when its preparations began. Whatever is restored has all that was written before.
	opened time.Time
	// began is when its first operation did, and lastEvent the last event before that.
	began     time.Time
	lastEvent uint64
	backup    api.AppBackup
	begun     []*begun
}

// begun is an operation of a round. A revert, a one-off and a timer have only its kind and its status.
type begun struct {
	api.Operation
	at      time.Time
	process api.ProcessID
	// changed is when it last showed progress, and over when the test saw its end.
	changed, over time.Time
}

// withLedger runs a test on the usual app, whose database has some copies.
func withLedger(t *testing.T, copies int, test func(s *ledgerApp)) {
	inBubbleWith(t, func(r *rack) { r.ledger = newLedger() }, func(r *rack) {
		for _, name := range []string{"n1", "n2", "n3"} {
			m := newMachine(r, name)
			m.startAgent()
			defer m.shutDown()
		}
		r.awaitNodes(3)
		s := &ledgerApp{rack: r}
		s.deployShop(copies)
		test(s)
	})
}

func (s *ledgerApp) deployShop(copies int) {
	text := strings.NewReplacer("[exit, '0']", "[write]", "30 * * * *", "0 3 1 6 *",
		"{type: postgres}", fmt.Sprintf("{type: postgres, options: {copies: %d}}", copies)).Replace(manifest(1, ""))
	text += "jobs:\n  fill: {service: uploads, command: [write], tasks: 3, parallel: 2, drain: 20s}\n" +
		"  long: {service: uploads, command: [write, 1h], drain: 20s}\n"
	s.must(s.CreateApp(s.ctx, "shop"))
	s.deployImages("shop", text, "web", "uploads", "resource-usual")
	b, err := s.Build(s.ctx, "shop", "")
	s.must(nil, err)
	s.manifest = text
	s.ledger.with(func() { s.ledger.images = b.Images })
	s.awaitQuiet()
}

// deployImages deploys images that the registry really has, so that the app can be cloned, as staging.
func (r *rack) deployImages(app api.AppName, text string, services ...string) {
	r.t.Helper()
	succeeded(r, r.promote(app, string(r.importImages(app, text, services...).Release)))
}

// importImages imports a build that has images for some services.
func (r *rack) importImages(app api.AppName, text string, services ...string) api.BuildInfo {
	r.t.Helper()
	described, _ := json.Marshal(map[string]string{"manifest": text})
	return r.importDescribed(app, described, services...)
}

// importDescribed is importImages with a whole build.json.
func (r *rack) importDescribed(app api.AppName, described []byte, services ...string) api.BuildInfo {
	r.t.Helper()
	files := []string{"build.json", string(described)}
	for _, service := range services {
		files = append(files, service+".B1.tar", r.imageOf(service))
	}
	var archive bytes.Buffer
	packed := gzip.NewWriter(&archive)
	r.tarOf(packed, files...)
	r.must(nil, packed.Close())
	b, err := r.ImportBuild(r.ctx, app, &archive)
	r.must(nil, err)
	for _, m := range r.machines {
		for _, image := range b.Images {
			for _, image.Repository = range []string{string(app), "staging"} {
				m.engine.AddImage(image.Ref(), fake.Image{Program: program, Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
			}
		}
	}
	return b
}

// data returns the record of the database, or that of the volume.
func (s *ledgerApp) data(app api.AppName, database bool) api.VolumeStatus {
	s.t.Helper()
	all, err := s.VolumeRecords(s.ctx, app)
	if err != nil || len(all) != 2 {
		s.t.Fatalf("%s: the volumes of %s are %+v, %v", s.name, app, all, err)
	}
	return all[slices.IndexFunc(all, func(v api.VolumeStatus) bool { return database == (v.Resource != "") })]
}

// lines returns what the generation in use has.
func (s *ledgerApp) lines(v api.VolumeStatus) map[string]bool {
	text, _ := os.ReadFile(filepath.Join(s.dataOf(v), "ledger")) // then everything is missing
	all := map[string]bool{}
	for _, line := range strings.Fields(string(text)) {
		all[line] = true
	}
	return all
}

func (s *ledgerApp) errorf(format string, args ...any) {
	s.t.Helper()
	s.t.Errorf("%s: %s", s.name, fmt.Sprintf(format, args...))
}

// open begins a round, and prepares what its kinds of operation need. database is as in begin.
func (s *ledgerApp) open(name string, database bool, kinds ...api.OperationKind) {
	s.rounds++
	s.round = round{name: name, opened: time.Now()}
	s.ledger.with(func() { s.ledger.patient = slices.Contains(kinds, api.OpSwitch) })
	if slices.Contains(kinds, api.OpRestore) || slices.Contains(kinds, api.OpRevert) {
		b, err := s.BackUpApp(s.ctx, "shop", api.BackupSet{})
		s.must(nil, err)
		s.backup = b
		s.awaitDone(api.Operation{App: "shop", ID: api.OperationID(b.ID)}, nil)
	}
	if slices.Contains(kinds, api.OpRevert) { // needs an older generation
		s.awaitDone(s.restore(database, false))
		s.awaitQuiet()
	}
	s.began = time.Now()
	s.must(nil, s.Events(s.ctx, client.EventQuery{Past: true, Last: 1}, func(e api.Event) error {
		s.lastEvent = e.Index
		return nil
	}))
}

// awaitDone waits until an operation has succeeded.
func (s *ledgerApp) awaitDone(op api.Operation, err error) api.Operation {
	s.t.Helper()
	s.must(nil, err)
	ctx, cancel := context.WithTimeout(s.ctx, 5*time.Minute)
	defer cancel()
	op, err = s.WaitOperation(ctx, op, client.Wait{}, nil)
	if err = cmp.Or(err, op.Err()); err != nil {
		s.t.Fatalf("%s: %+v: %v\n%s", s.name, op, err, s.picture())
	}
	return op
}

// restore restores the database or the volume from the backup of the round.
func (s *ledgerApp) restore(database, save bool) (api.Operation, error) {
	part := s.backup.Members[slices.IndexFunc(s.backup.Members,
		func(p api.BackupPart) bool { return database == (p.Type != "") })]
	r := client.RestoreRequest{Backup: part.ID, Volume: part.Volume, Save: save}
	if database {
		r.Resource = "usual"
	}
	return s.BeginRestore(s.ctx, "shop", r)
}

// begin begins an operation on the database, or on the volume. Some kinds have no choice, and a backup or a restore is
// of the whole app in every third round.
func (s *ledgerApp) begin(kind api.OperationKind, database bool) error {
	b := &begun{Operation: api.Operation{Kind: kind, App: "shop", Status: api.OperationRunning}, at: time.Now()}
	b.changed = b.at
	err := s.start(b, s.data("shop", database), s.rounds%3 == 0)
	if err == nil {
		s.begun = append(s.begun, b)
	}
	return err
}

func (s *ledgerApp) start(b *begun, v api.VolumeStatus, whole bool) (err error) {
	switch b.Kind {
	case api.OpDeployment:
		release, err := s.SetEnv(s.ctx, "shop", client.EnvChange{Set: map[string]string{"VERSION": time.Now().String()}})
		if err != nil {
			return err
		}
		d, err := s.Promote(s.ctx, "shop", string(release.ID))
		b.ID = api.OperationID(d.ID)
		return err
	case api.OpClone:
		name := api.AppName(fmt.Sprintf("twin%d-%d", s.rounds, len(s.begun)))
		b.Operation, err = s.BeginClone(s.ctx, api.CloneRequest{Origin: "shop", Name: name, Data: true}, nil)
		return err
	case api.OpDrain:
		b.App, b.ID = "", api.OperationID(v.Current.Node)
		_, err := s.UpdateNode(s.ctx, v.Current.NodeName, client.NodeChange{Draining: new(true)})
		return err
	case api.OpJob:
		j, err := s.RunJob(s.ctx, "shop", api.JobRequest{Name: "fill"})
		b.ID = api.OperationID(j.ID)
		return err
	case api.OpRun:
		p, err := s.Run(s.ctx, "shop", client.Run{Service: "uploads", Command: []string{"write"}, Detach: true})
		b.process = p.ID
		return err
	case api.OpTimer:
		runs, err := s.RunTimer(s.ctx, "shop", "tidy")
		if err == nil {
			b.process = runs[0].ID
		}
		return err
	}
	if onWholeApp(b.Kind) {
		return s.startOnApp(b)
	}
	return s.startOnData(b, v, whole)
}

func (s *ledgerApp) startOnData(b *begun, v api.VolumeStatus, whole bool) (err error) {
	database := v.Resource != ""
	var r api.VolumeRecord
	switch {
	case b.Kind == api.OpBackup:
		b.ID, err = s.backUp(v, whole)
	case b.Kind == api.OpRestore && whole:
		b.Operation, err = s.BeginRestore(s.ctx, "shop", client.RestoreRequest{Backup: s.backup.ID, Save: true})
	case b.Kind == api.OpRestore:
		b.Operation, err = s.restore(database, false)
	case b.Kind == api.OpRevert:
		b.Volumes, b.Status, b.Ended = []api.VolumeID{v.ID}, api.OperationDone, time.Now()
		_, err = s.RevertVolume(s.ctx, "shop", v.ID, v.WayBack().Number)
	case b.Kind == api.OpMove:
		if r, err = s.MoveVolume(s.ctx, "shop", v.ID, ""); err == nil {
			b.ID = state.MoveID(&r)
		}
	case b.Kind == api.OpUpgrade:
		if r, err = s.UpgradeResource(s.ctx, "shop", "usual", "", fmt.Sprint("db:", time.Now().UnixMilli())); err == nil {
			b.ID = state.RestoreID(&r)
		}
	case b.Kind == api.OpImport:
		rows := slices.Sorted(maps.Keys(s.lines(s.data("shop", true)))) // only an import that replaces is an operation
		b.Operation, err = s.beginImport(true, strings.Join(append(rows, s.importedRow(len(s.begun))), " "))
	case b.Kind == api.OpPassword:
		r, err = s.ChangePassword(s.ctx, "shop", "usual", "")
		b.ID = state.PasswordID(&r)
	case b.Kind == api.OpSwitch:
		r = s.data("shop", true).VolumeRecord
		b.ID, err = state.SwitchID(&r), s.Restart(s.ctx, "shop", "resource-usual")
	default:
		s.t.Fatalf("no test knows how to begin a %s", b.Kind)
	}
	return err
}

func (s *ledgerApp) backUp(v api.VolumeStatus, whole bool) (api.OperationID, error) {
	switch {
	case whole:
		b, err := s.BackUpApp(s.ctx, "shop", api.BackupSet{})
		return api.OperationID(b.ID), err
	case v.Resource != "":
		b, err := s.BackUp(s.ctx, "shop", "usual")
		return api.OperationID(b.ID), err
	}
	b, err := s.BackUpVolume(s.ctx, "shop", v.ID, "")
	return api.OperationID(b.ID), err
}

// stallMax is how long an operation may show no progress and not say what it waits for.
const stallMax = 45 * time.Second

// look brings the operations of the round up to date, and reports whether all have ended.
func (s *ledgerApp) look() (over bool) {
	over = true
	for _, b := range s.begun {
		before := b.Operation
		switch {
		case b.Status.Ended():
		case b.process != "":
			s.lookAtProcess(b)
		default:
			s.lookAtOperation(b)
		}
		if b.Status.Ended() && b.over.IsZero() {
			b.over = time.Now()
		}
		if b.Doing != before.Doing || b.WaitsFor != nil {
			b.changed = time.Now()
		}
		if !b.Status.Ended() && time.Since(b.changed) > stallMax {
			s.t.Fatalf("%s: %+v does not say what it waits for\n%s", s.name, b.Operation, s.picture())
		}
		over = over && b.Status.Ended()
	}
	return over
}

func (s *ledgerApp) lookAtOperation(b *begun) {
	app := b.App
	if s.has(api.OpRename) {
		app = ""
	}
	op, err := s.Operation(s.ctx, app, b.ID)
	switch code := api.CodeOf(err); {
	case err == nil:
		op.Kind = b.Kind
		b.Operation = op
	case code == api.CodeNotFound: // its app is gone
		b.Status, b.Message = api.OperationCancelled, err.Error()
	case code != api.CodeUnavailable && code != api.CodeNotLeader:
		s.t.Fatal(err)
	}
}

func (s *ledgerApp) lookAtProcess(b *begun) {
	p, err := s.Process(s.ctx, "shop", b.process)
	b.WaitsFor = nil
	switch {
	case api.CodeOf(err) == api.CodeNotFound && s.has(api.OpRename): // which forgets ended processes
		b.Status = api.OperationCancelled
	case err != nil:
	case p.Exit != nil && *p.Exit == 0:
		b.Status = api.OperationDone
	case !p.Ended.IsZero():
		b.Status, b.Message = api.OperationFailed, p.Message
	case p.Node == "" && p.Message != "":
		b.WaitsFor = &api.Blocker{Text: p.Message}
	}
}

// pass lets some time pass, and looks at the operations meanwhile.
func (s *ledgerApp) pass(d time.Duration) {
	for ; d > 0; d -= lookEvery {
		time.Sleep(min(d, lookEvery)) // virtual time
		s.look()
	}
}

const lookEvery = 400 * time.Millisecond

// finish waits for the end of the operations of the round, and ends its drains.
func (s *ledgerApp) finish() {
	s.t.Helper()
	for began := time.Now(); !s.look(); time.Sleep(lookEvery) { // virtual time
		if time.Since(began) > 3*time.Minute {
			open, _ := s.Operations(s.ctx, "", false)
			text, _ := json.Marshal(open)
			s.t.Fatalf("%s: these do not end: %s\n%s", s.name, text, s.picture())
		}
	}
	for _, b := range s.begun {
		if b.Kind == api.OpDrain {
			s.must(s.UpdateNode(s.ctx, string(b.ID), client.NodeChange{Cordoned: new(false), Draining: new(false)}))
		}
	}
	s.bringBack()
	s.awaitQuiet()
}

// awaitQuiet waits until the rack does nothing, nothing is wrong, and the app has written again.
func (s *ledgerApp) awaitQuiet() {
	s.t.Helper()
	var why string
	for began := time.Now(); time.Since(began) < 3*time.Minute; {
		since := time.Now()
		time.Sleep(writeEvery + time.Since(began)/10) // virtual time
		if why = s.unrest(since); why == "" {
			return
		}
	}
	s.t.Fatalf("%s: %s\n%s", s.name, why, s.picture())
}

// unrest returns what is not quiet; "" for nothing.
func (s *ledgerApp) unrest(since time.Time) string {
	if gap := s.longestPause(since); gap > writeEvery {
		return "the app does not write"
	}
	if s.guests > 0 && !s.ledger.wroteRow("guest", since) {
		return "the app that shares the database does not write"
	}
	open, err := s.Operations(s.ctx, "", false)
	if err != nil || len(open) > 0 {
		return fmt.Sprintf("operations: %+v, %v", open, err)
	}
	for _, database := range []bool{true, false} {
		if database && s.movedToAWS() {
			continue
		}
		v := s.data("shop", database)
		if !v.Ready || v.Replication != nil && !v.Replication.Safe {
			return fmt.Sprintf("%s is not ready, or has no standby: %+v, %+v", v.Name(), v, v.Replication)
		}
	}
	return ""
}

// longestPause returns the longest time without a row, or without a file, since a moment.
func (s *ledgerApp) longestPause(since time.Time) (longest time.Duration) {
	last := map[bool]time.Time{true: since, false: since}
	s.ledger.with(func() {
		for _, e := range s.ledger.acked {
			if e.by.App == "shop" && e.by.Kind == api.KindService && e.at.After(since) {
				longest, last[e.row] = max(longest, e.at.Sub(last[e.row])), e.at
			}
		}
	})
	return max(longest, time.Since(last[true]), time.Since(last[false]))
}
