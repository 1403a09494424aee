package bubble

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"slipway/agent"
	"slipway/api"
	"slipway/api/client"
	identity "slipway/api/machine"
	"slipway/e2e/need"
	"slipway/server"
)

var (
	yearSeed = flag.Uint64("year-seed", 1, "the seed of TestAYearOnASmallServer")
	yearDays = flag.Int("year-days", 0, "its number of days")
)

const (
	yearApps, yearDatabases = 20, 5
	// The data grows evenly. At the end it leaves no room for more than two releases of each app.
	dataAtFirst, dataAtLast = 4 * api.GiB, 22 * api.GiB
	// awake is how long the server and the agent run each day. The containers run on while they do not.
	awake = 7 * time.Minute
	aDay  = 24 * time.Hour
)

// year is a machine with 2 GB of memory and 40 GB of disk, and its user. Each boot is a new bubble on the same
// directory, because the clock of a bubble cannot go back.
type year struct {
	*rack
	node *machine
	rand *rand.Rand
	disk *yearDisk

	day, days, boots int
	today            time.Time // the true time at which the day begins
	// rows has what each app's database must hold, and previous the release before each app's active one.
	rows     map[api.AppName]string
	previous map[api.AppName]api.ReleaseID
}

// TestAYearOnASmallServer runs twenty apps that state no size, with daily builds and backups, growing data, power cuts,
// wrong clocks and months without power. Each day all apps must answer, and the user deploys, rolls back and restores.
func TestAYearOnASmallServer(t *testing.T) {
	need.Long(t)
	dir := t.TempDir()
	y := &year{
		rand: rand.New(rand.NewPCG(*yearSeed, 0)), days: cmp.Or(*yearDays, 365),
		today: time.Date(2005, 1, 1, 12, 0, 0, 0, time.UTC),
		disk:  &yearDisk{serverDir: filepath.Join(dir, "server"), layers: map[string]string{}, least: yearDiskSize},
		rows:  map[api.AppName]string{}, previous: map[api.AppName]api.ReleaseID{},
	}
	for ; y.day < y.days && !t.Failed(); y.boots++ {
		skew, days := y.nextBoot()
		t.Logf("day %d: the machine boots on %s, and its clock is off by %s", y.day, y.today.Format(time.DateOnly), skew)
		inBubbleWith(t, func(r *rack) {
			r.dir = dir
			r.ledger = newLedger()
			r.configure = func(cfg *server.Config) { cfg.MeasureDisk = y.disk.measure }
			time.Sleep(time.Until(y.today.Add(skew))) // virtual time
		}, func(r *rack) { y.runBoot(r, days) })
	}
	t.Logf("%d days and %d boots; at least %s were always free", y.day, y.boots, y.disk.least)
}

// nextBoot returns how wrong the clock is until the next power cut, and how many days that is away.
func (y *year) nextBoot() (skew time.Duration, days int) {
	wrong := time.Duration(1+y.rand.IntN(400)) * aDay
	switch y.boots % 6 {
	case 1:
		return wrong, 1
	case 3:
		return -wrong, 1
	case 5: // long enough for the machine's certificates to expire
		y.today = y.today.Add(time.Duration(31+y.rand.IntN(90)) * aDay)
	}
	return 0, 2 + y.rand.IntN(1+y.days/10)
}

func (y *year) runBoot(r *rack, days int) {
	y.rack = r
	y.node = newMachine(r, "n1")
	y.node.boot = y.boots
	y.node.capacity = api.Amount{CPU: 2000, Memory: 1920 * api.MiB, Disk: yearDiskSize}
	y.node.reserved = api.Amount{Memory: 384 * api.MiB}
	y.node.configure = func(cfg *agent.Config) { y.disk.attach(y.node, cfg) }
	y.node.memory = func(a *api.Assignment) api.Bytes {
		if a.Spec.Resource != "" {
			return 50 * api.MiB
		}
		return 20 * api.MiB
	}
	defer y.node.shutDown()
	defer func() { y.Client.Close() }()
	for last := min(y.day+days, y.days); y.day < last && !y.t.Failed(); y.day++ {
		began := time.Now()
		y.renewCertificate()
		y.node.startAgent()
		y.runDay()
		time.Sleep(time.Until(began.Add(awake))) // virtual time
		y.checkApps()
		y.node.stop()
		y.Client.Close()
		synctest.Wait() // Raft never answers a read that is in flight when it stops
		y.stopServer()
		y.must(nil, y.disk.dateFiles())
		if y.day+1 < last {
			time.Sleep(time.Until(began.Add(aDay))) // virtual time
		}
		y.today = y.today.Add(aDay)
		y.startServer()
		y.login()
		synctest.Wait()
	}
}

// renewCertificate does what slipwayd does for its agent.
func (y *year) renewCertificate() {
	conn := y.node.dial()
	defer conn.Close()
	dir := filepath.Join(y.node.dir, "machine")
	id, err := identity.Open(dir)
	y.must(nil, err)
	if !id.Valid(time.Now()) {
		local := identity.LocalServer{Dir: server.IdentityDir(y.disk.serverDir)}
		local.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return y.dial(ctx, grpcAddr) }
		y.must(nil, local.Reissue(y.ctx, dir, y.node.id, nil))
	} else if id.Due(time.Now()) {
		y.must(nil, id.Renew(y.ctx, conn, nil))
	}
}

func yearApp(i int) api.AppName { return api.AppName(fmt.Sprint("app", i)) }

func (y *year) runDay() {
	y.disk.with(func() { y.disk.data = dataAtFirst + (dataAtLast-dataAtFirst)*api.Bytes(y.day)/api.Bytes(y.days) })
	if y.day == 0 {
		for i := range yearApps {
			y.deployNew(i)
		}
		for i := range yearDatabases {
			y.must(y.BackUp(y.ctx, yearApp(i), "usual"))
		}
	}
	y.await(fmt.Sprint("answer of all apps on day ", y.day), 3*time.Minute, func() bool { return y.answering() == yearApps })
	y.deployNew(y.rand.IntN(yearApps))
	y.rollBack()
	var backups []api.BackupID
	for i := range yearDatabases {
		backups = append(backups, y.awaitBackup(yearApp(i)))
	}
	i := y.rand.IntN(yearDatabases)
	y.restore(yearApp(i), backups[i])
	for i := range yearDatabases {
		app := yearApp(i)
		y.checkRows(app)
		y.rows[app] += fmt.Sprintln("day", y.day)
		y.write(y.database(app), "ledger", y.rows[app])
	}
}

// deployNew builds and deploys a new image of an app. The apps start slowly, and the first ones have data and a hook.
func (y *year) deployNew(i int) {
	app := yearApp(i)
	text := fmt.Sprintf("environment: [BOOT=8s]\nservices:\n  web:\n    image: app:%d\n    port: 3000\n", y.rand.Uint32())
	if i < yearDatabases {
		text += "    resources: [usual]\n    volumes: [files:/files]\n    hooks: {before-promote: [exit, '0']}\n" +
			"resources:\n  usual: {type: postgres}\n"
	}
	if a, err := y.App(y.ctx, app); err == nil {
		y.previous[app] = a.Release
	}
	succeeded(y.rack, y.deploy(app, text))
}

// rollBack returns some app to its previous release, which may be months old.
func (y *year) rollBack() {
	app := yearApp(y.rand.IntN(yearApps))
	for y.previous[app] == "" {
		app = yearApp(y.rand.IntN(yearApps))
	}
	a, err := y.App(y.ctx, app)
	y.must(nil, err)
	d, err := y.Rollback(y.ctx, app, string(y.previous[app]))
	y.must(nil, err)
	succeeded(y.rack, y.end(app, d.ID))
	y.previous[app] = a.Release
}

// awaitBackup returns the backup that the rack has made and proved today.
func (y *year) awaitBackup(app api.AppName) (id api.BackupID) {
	y.await(fmt.Sprintf("proved backup of %s on day %d", app, y.day), 10*time.Minute, func() bool {
		all, err := y.Backups(y.ctx, app)
		y.must(nil, err)
		if len(all) == 0 {
			return false
		}
		id = all[0].ID
		return all[0].Status == api.BackupProved && time.Since(all[0].Created).Abs() < time.Hour
	})
	return id
}

// restore destroys the rows of a database, and restores them.
func (y *year) restore(app api.AppName, backup api.BackupID) {
	y.write(y.database(app), "ledger", "a mistake\n")
	ctx, cancel := context.WithTimeout(y.ctx, 10*time.Minute)
	defer cancel()
	op, err := y.BeginRestore(ctx, app, client.RestoreRequest{Backup: backup, Resource: "usual"})
	y.must(nil, err)
	op, err = y.WaitOperation(ctx, op, client.Wait{}, nil)
	if err = cmp.Or(err, op.Err()); err != nil {
		y.t.Fatalf("day %d: restore of %s: %v\n%s", y.day, app, err, y.picture())
	}
}

func (y *year) database(app api.AppName) api.VolumeStatus {
	all, err := y.VolumeRecords(y.ctx, app)
	y.must(nil, err)
	return all[slices.IndexFunc(all, func(v api.VolumeStatus) bool { return v.Resource != "" })]
}

func (y *year) checkRows(app api.AppName) {
	rows, _ := os.ReadFile(filepath.Join(y.dataOf(y.database(app)), "ledger")) // it has none on the first day
	if string(rows) != y.rows[app] {
		y.t.Fatalf("day %d: the database of %s has %q, want %q", y.day, app, rows, y.rows[app])
	}
}

// answering counts the apps for which the router leads to a running program, and whose database runs if they have one.
func (y *year) answering() (n int) {
	routed := y.node.serving()
	web, database := map[api.AppName]bool{}, map[api.AppName]bool{}
	y.ledger.with(func() {
		for id, c := range y.ledger.containers {
			if c.runs() && c.Kind == api.KindService {
				web[c.App] = web[c.App] || c.Service == "web" && slices.Contains(routed, id)
				database[c.App] = database[c.App] || c.Spec.Resource != ""
			}
		}
	})
	for i := range yearApps {
		if web[yearApp(i)] && (i >= yearDatabases || database[yearApp(i)]) {
			n++
		}
	}
	return n
}

func (y *year) checkApps() {
	if n := y.answering(); n != yearApps {
		y.t.Fatalf("only %d apps answer at the end of day %d\n%s", n, y.day, y.picture())
	}
}
