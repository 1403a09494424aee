package troubles_test

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pools"
	"slipway/internal/condition"
	"slipway/raftstore/state"
	"slipway/server/steps/members"
	"slipway/server/troubles"
)

const day = 24 * time.Hour

func running(t *testing.T) *rack {
	return newRack(t, "node n1", "release v1 web=1", "promote v1", "run 20s")
}

func servers(r *rack, names ...string) {
	for _, name := range names {
		r.in.Servers = append(r.in.Servers,
			api.Server{ID: name, Name: name, Voter: true, Status: "alive", Version: "1", Formats: state.Formats()})
	}
}

func TestServerIsAway(t *testing.T) {
	r := running(t)
	servers(r, "s1", "s2", "s3")
	r.in.Leader, r.in.Servers[1].Status, r.in.Servers[2].Status = r.Now(), "silent", "silent"
	r.want() // a new leader has heard of nobody
	r.in.Servers[1].Status = "alive"
	r.do("run 6s")
	r.says(r.want("server/s3 away")[0], "2 of 3 voting servers are responding", "slipway rack servers remove s3")
	r.in.Servers[2].Status = "alive"
	r.want()
}

func TestServerStaysIncomplete(t *testing.T) {
	r := running(t)
	servers(r, "s1", "s2")
	backlog := members.Backlog{Files: members.Lacks{Images: []string{"shop@1"}}, Since: r.Now()}
	r.in.Files.Behind = map[string]members.Backlog{"s2": backlog}
	r.do("run 29m")
	r.want()
	r.do("run 2m")
	r.says(r.want("server/s2 incomplete")[0], "1 image", "slipway rack servers")
	r.in.Servers[1].Status = "silent"
	r.want("server/s2 away")
}

func TestAgentHasFailed(t *testing.T) {
	r := running(t)
	r.apply(state.RegisterNode{Node: api.Node{ID: "n2", Name: "two", Problem: "containerd does not answer"}})
	r.says(r.want("node/n2 failed")[0], "node two", "containerd does not answer")
	r.apply(state.RegisterNode{Node: api.Node{ID: "n2", Name: "two", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	r.want()
}

func TestAFirewallBlocksDNS(t *testing.T) {
	r := running(t)
	r.apply(state.RegisterNode{Node: api.Node{ID: "n2", Name: "two", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	blocked := api.NodeCondition{Part: api.NodeDNS, Reason: "blocked", Effect: api.NodeEffectAvoid}
	r.apply(state.SetConditions{Node: "n2", Conditions: api.NodeConditions{blocked}})
	r.says(r.want("node/n2 blocked")[0], "node two", "slipwayd check")
	r.apply(state.SetConditions{Node: "n2"})
	r.want()
}

func TestAnOutdatedAgent(t *testing.T) {
	r := running(t)
	n := api.Node{ID: "n2", Name: "two", Capacity: api.Amount{CPU: 1000, Memory: api.GiB},
		Attributes: map[string]string{api.AttributeLevel: "14"}}
	r.apply(state.RegisterNode{Node: n})
	r.says(r.want("node/n2 outdated")[0], "node two", api.UpgradeNodeCommand)
	n.Attributes = map[string]string{api.AttributeLevel: "15"}
	r.apply(state.RegisterNode{Node: n})
	r.want()
}

func TestADeadRouterAndABlockingFirewall(t *testing.T) {
	r := running(t)
	r.apply(state.RegisterNode{Node: api.Node{ID: "n2", Name: "two", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	report := func(all api.NodeConditions) { r.apply(state.SetConditions{Node: "n2", Conditions: all}) }
	blocked := api.NodeCondition{Part: api.NodeNetwork, Reason: condition.Blocked, Message: "packets are dropped"}
	report(api.NodeConditions{{Part: api.NodeRouter, Reason: condition.Down, Message: "port 8080 is in use"}, blocked})
	r.says(r.want("node/n2 unrouted")[0], "router on node two", "port 8080 is in use")
	report(api.NodeConditions{blocked})
	r.says(r.want("node/n2 blocked")[0], "firewall on node two", "slipwayd check")
	report(nil)
	r.want()
}

func TestUpgradeIsNotFinished(t *testing.T) {
	r := running(t)
	servers(r, "s1", "s2")
	r.want()
	r.in.Servers[0].Version, r.in.Servers[0].Formats.Newest = "2", state.FormatNewest+1
	r.says(r.want("upgrade/rack unfinished")[0], "version 1: server s2", "version 2: server s1")
	r.in.Servers[1].Version, r.in.Servers[1].Formats.Newest = "2", state.FormatNewest+1
	r.says(r.want("upgrade/rack unfinished")[0], "slipway rack upgrade --finish")
	r.in.Servers[0].Formats, r.in.Servers[1].Formats = state.Formats(), state.Formats()
	n, _ := r.State.View().Node("n1")
	node := *n
	node.Version = "1"
	r.apply(state.RegisterNode{Node: node})
	r.says(r.want("upgrade/rack unfinished")[0], "version 1: n1")
	node.Version = "2"
	r.apply(state.RegisterNode{Node: node})
	r.want()
}

func TestFailedBuild(t *testing.T) {
	r := running(t)
	ids := api.NewIDs(9)
	build := func(end state.EndBuild) api.BuildID {
		end.Build = ids.Build()
		r.apply(state.CreateBuild{Build: api.Build{ID: end.Build, App: "shop"}}, end)
		r.do("run 1s")
		return end.Build
	}
	build(state.EndBuild{Failure: "cancelled by ann", Cancelled: true})
	r.want()
	id := build(state.EndBuild{Failure: "RUN make: exit code 2\ncc main.c\nmain.c:3: no such type\n"})
	build(state.EndBuild{Failure: "it was stopped: cancelled by ann", Cancelled: true})
	r.says(r.want("build/shop/shop failed")[0], "RUN make: exit code 2", "last line: main.c:3: no such type",
		"slipway builds info "+string(id)+" -a shop")
	build(state.EndBuild{Release: &api.Release{ID: ids.Release(), App: "shop"}})
	r.want()
	build(state.EndBuild{Failure: "again"})
	r.want("build/shop/shop failed")
	r.skip(day)
	r.want()
}

func TestFailedFirstBuildStays(t *testing.T) {
	r := newRack(t, "node n1")
	r.apply(state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}}, state.EndBuild{Build: "B1", Failure: "no"})
	r.skip(2 * day)
	r.want("build/shop/shop failed")
}

func TestBuildFindsNoNode(t *testing.T) {
	r := newRack(t, "node n1", "drain n1")
	growth := &pools.Growth{Max: 2, Provider: pools.Command, Program: "/bin/grow", Idle: time.Hour}
	r.apply(state.SetGrowth{Pool: api.DefaultPool, Growth: growth}) // or the build would fail first
	r.do("build", "run 1s")
	r.want()
	r.skip(6 * time.Minute)
	r.want("build/shop/shop waiting")
	r.do("undrain n1", "run 1s")
	r.want()
}

func TestFailedDeployment(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 behave=(crash=200ms)", "promote v1", "run 30s")
	r.says(r.want("deployment/shop/shop failed")[0], "code 1", "last line: panic: no database")
	r.do("release v2 web=1", "promote v2", "run 30s")
	r.want()
	r.do("release v3 web=1 behave=(crash=200ms)", "promote v3", "run 30s")
	r.says(r.want("deployment/shop/shop failed")[0], "v2 is still the active release")
	r.skip(day)
	r.want()
}

func TestFailedHookAfterADeployment(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 hooks", "promote v1")
	for range 600 {
		r.do("run 100ms")
		for p := range r.State.View().LiveProcesses() {
			if p.Run != nil && p.Run.Hook == api.HookAfter && p.Observed.State == api.StateRunning {
				r.crash(p)
			}
		}
	}
	r.says(r.want("deployment/shop/shop failed")[0], "after-promote", "code 7")
	r.do("release v2 web=1 hooks", "promote v2", "run 60s")
	r.want()
}

func TestFailedTimer(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 timer=@hourly behave=(taskfails)", "promote v1", "run 20s")
	r.want()
	r.skip(time.Hour - 20*time.Second)
	r.do("run 10s")
	r.says(r.want("timer/shop/t failed")[0], "code 1", "last line: relation exists already", "slipway timers run t -a shop")
	r.apply(state.SetTimer{App: "shop", Timer: "t", Suspended: true})
	r.want()
	r.apply(state.SetTimer{App: "shop", Timer: "t"})
	r.do("release v2 web=1 timer=@hourly", "promote v2", "run 50s")
	r.want("timer/shop/t failed") // nothing shows yet that it works
	r.skip(time.Hour - time.Minute)
	r.do("run 10s")
	r.want()
	r.do("drain n1", "scale web=0", "run 50s")
	r.skip(time.Hour - time.Minute)
	r.do("run 10s")
	r.skip(6 * time.Minute)
	r.want("timer/shop/t waiting")
}

func TestTimerAtItsTimeLimitHasFailed(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 timer=@daily behave=(task=25h)", "promote v1", "run 20s")
	r.skip(day - 20*time.Second)
	r.do("run 10s")
	r.want()
	r.skip(25 * time.Hour) // it ends with exit code 0
	r.want("timer/shop/t failed")
}

// database returns a rack with a database, and a function that ends its next backup.
func database(t *testing.T) (*rack, func(api.BackupStatus, string) api.Backup) {
	r := running(t)
	r.deploy(func(next *api.Release) {
		db := next.Services[0]
		db.Name, db.Resource, db.Port, db.Singleton = "resource-db", "postgres", api.Port{}, true
		db.Volumes = []api.Volume{{Name: "data", Path: "/data"}}
		next.Services = append(next.Services, db)
	})
	return r, func(status api.BackupStatus, message string) api.Backup {
		t.Helper()
		r.do("run 1s")
		v := r.State.View()
		b := api.Backup{ID: api.NewIDs(v.Index()).Backup(), App: "shop", Resource: "db", Status: api.BackupRunning,
			Created: r.Now()}
		for open := range v.BackupsOpen() {
			b = *open
		}
		if b.Author == "" { // the rack has not begun one
			r.apply(state.PutBackup{Backup: b})
		}
		b.Status, b.Message, b.Ended = status, message, r.Now()
		r.apply(state.PutBackup{Backup: b})
		return b
	}
}

func TestBadOrLateBackup(t *testing.T) {
	r, backup := database(t)
	r.want()
	for _, status := range []api.BackupStatus{api.BackupFailed, api.BackupDamaged, api.BackupUntried} {
		backup(status, "table orders differs")
		r.says(r.want("backup/shop/db " + string(status))[0], "table orders differs", "slipway backups create db -a shop")
		backup(api.BackupProved, "")
		r.want()
	}
	r.skip(29 * time.Hour) // the backup of the night begins, and hangs
	r.want()
	r.skip(2 * time.Hour)
	r.says(r.want("backup/shop/db late")[0], "the newest backup that passed a test restore is")
	backup(api.BackupProved, "")
	r.want()
	r.do("down n1", "run 40s")
	r.skip(31 * time.Hour)
	for _, one := range r.find() {
		if one.Kind == api.TroubleBackup && one.Cause == "database/shop/db" {
			return
		}
	}
	t.Errorf("the database is not the cause of a late backup: %+v", r.find())
}

func TestABackupFromTheFutureIsLate(t *testing.T) {
	r, backup := database(t)
	b := api.Backup{ID: "K1", App: "shop", Resource: "db", Status: api.BackupRunning, Created: r.Now().Add(400 * day)}
	r.apply(state.PutBackup{Backup: b})
	b.Status, b.Ended = api.BackupProved, b.Created
	r.apply(state.PutBackup{Backup: b})
	r.says(r.want("backup/shop/db late")[0], "is in the future")
	backup(api.BackupFailed, "no room")
	r.want("backup/shop/db failed")
	backup(api.BackupProved, "")
	r.want()
	r.skip(31 * time.Hour)
	r.want("backup/shop/db late")
}

func TestBackupIsNotInTheBucket(t *testing.T) {
	r, backup := database(t)
	store := state.BackupStore{Endpoint: "https://s3.example.com", Bucket: "b", AccessKey: "k", Sealed: []byte("s")}
	r.apply(state.PutBackupStore{Store: store}, state.SetRecoveryKey{Recipient: "age1"})
	b := backup(api.BackupProved, "")
	r.apply(state.StoreBackup{Name: state.BackupName(&b), Problem: "access denied"})
	r.says(r.want("backup/shop/db unstored")[0], "access denied")
	b = backup(api.BackupProved, "") // while the rack pauses after the refusal
	r.says(r.want("backup/shop/db unstored")[0], "access denied")
	r.apply(state.StoreBackup{Name: state.BackupName(&b), Elsewhere: store.URL()})
	r.want()
	b = backup(api.BackupProved, "")
	r.want()
	r.apply(state.StoreBackup{Name: state.BackupName(&b), Problem: "access denied"})
	r.want("backup/shop/db unstored")
	r.apply(state.RemoveBackupStore{})
	r.want()
}

const host = "www.example.com"

func withDomain(t *testing.T) *rack {
	r := running(t)
	r.deploy(func(next *api.Release) { next.Services[0].Domains = []string{host} })
	return r
}

func certificate(r *rack, id, name string) state.PutCertificate {
	c := state.Certificate{ID: id, Hosts: []string{name}, Chain: r.Now().String(), Sealed: []byte("key"),
		From: r.Now(), Until: r.Now().Add(90 * day)}
	if id == name {
		c.Automatic, c.Renew = true, r.Now().Add(60*day)
	}
	return state.PutCertificate{Certificate: c}
}

func TestCertificateIsNotRenewed(t *testing.T) {
	r := withDomain(t)
	r.want() // without a CA, the rack is not meant to get one
	r.apply(state.PutCertifier{Certifier: state.Certifier{
		CertificateAuthority: api.CertificateAuthority{Directory: "https://ca.example.com"}, Sealed: []byte("key")}})
	r.apply(state.FailCertificate{Host: host, Problem: "it has no DNS record", Next: r.Now().Add(time.Hour)})
	r.says(r.want("certificate/shop/" + host + " missing")[0], "no DNS record", "next attempt at")
	r.apply(certificate(r, host, host))
	r.want()
	r.skip(60*day + time.Minute)
	r.want()
	r.skip(time.Hour) // and no attempt has left a record
	r.want("certificate/shop/" + host + " late")
	r.apply(state.FailCertificate{Host: host, Problem: "the CA answers 503"})
	r.says(r.want("certificate/shop/" + host + " late")[0], "answers 503", "slipway rack certs renew "+host)
	r.skip(30 * day)
	r.says(r.want("certificate/shop/" + host + " expired")[0], "has expired", "is valid until 2026-04-01")
	if list := troubles.Expiries(r.State.View(), r.Now()); len(list) != 1 || list[0].Until.After(r.Now()) {
		t.Errorf("expiries: %+v", list)
	}
	r.apply(certificate(r, host, host))
	r.want()
	r.deploy(func(next *api.Release) { next.Services[0].Domains = nil })
	r.skip(100 * day)
	r.want()
}

func TestImportedCertificateExpires(t *testing.T) {
	r := withDomain(t)
	r.apply(certificate(r, "imported:a", "*.example.com"), certificate(r, "imported:b", "*.shop.rack.test"))
	r.skip(75 * day)
	r.want()
	r.skip(2 * day)
	r.want("certificate/*.shop.rack.test expiring", "certificate/shop/"+host+" expiring")
	r.skip(14 * day)
	r.want("certificate/*.shop.rack.test expired", "certificate/shop/"+host+" expired")
	r.apply(certificate(r, "imported:c", host), state.RemoveCertificate{ID: "imported:b"})
	r.want()
}

func TestDrainDropsLines(t *testing.T) {
	r := running(t)
	r.apply(state.PutLogDrain{Drain: state.LogDrain{Name: "logs", URL: "syslog://logs.example.com", Sealed: []byte("s")}})
	created := r.Now()
	r.do("run 1s")
	leader := r.Now()
	report := func(counts ...api.DrainCounts) {
		d := api.Drain{Name: "logs", Created: created}
		for _, c := range counts {
			d.Nodes = append(d.Nodes, api.DrainStatus{Node: "n1", DrainCounts: c})
		}
		r.in.Drains = troubles.NoteDrains(r.in.Drains, []api.Drain{d}, leader, r.Now())
	}
	report(api.DrainCounts{Dropped: 50}) // before this leader
	r.want()
	report(api.DrainCounts{Dropped: 50, Waiting: 80, Problem: "connection refused"})
	r.says(r.want("drain/logs failed")[0], "on n1: connection refused", "slipway rack drains test logs")
	report() // the node does not answer
	report(api.DrainCounts{Dropped: 57})
	report(api.DrainCounts{Dropped: 2}) // its agent has started again
	r.says(r.want("drain/logs dropping")[0], "dropped lines: 9")
	r.skip(11 * time.Minute)
	report(api.DrainCounts{Dropped: 2, Problem: "answers 400"}) // no line has followed those that were refused
	r.want()
	report(api.DrainCounts{Dropped: 3})
	r.says(r.want("drain/logs dropping")[0], "dropped lines: 1,")
	r.apply(state.RemoveLogDrain{Name: "logs"})
	r.want()
}

func TestAWSRefuses(t *testing.T) {
	r := running(t)
	a, _ := r.State.View().App("shop")
	db := &state.ManagedResource{Resource: managed.Resource{App: "shop", Name: "db", Type: "rds-postgres"}, Born: a.Created}
	r.apply(state.SetAccount{Account: managed.Account{Region: "eu-west-1"}},
		state.MoveResource{ID: "shop-db", To: managed.Creating, New: db, Asks: true})
	r.want()
	r.apply(state.NoteResource{ID: "shop-db", Problem: "DBParameterGroupNotFound"})
	r.says(r.want("aws/shop/shop-db refused")[0], "db has a problem", "DBParameterGroupNotFound")
	r.apply(state.NoteResource{ID: "shop-db", State: "available"})
	r.want()
	r.apply(state.MoveResource{ID: "shop-db", From: managed.Creating, To: managed.Ready},
		state.MoveResource{ID: "shop-db", From: managed.Ready, To: managed.Changing, Asks: true},
		state.NoteResource{ID: "shop-db", Problem: "class db.huge does not exist"})
	r.says(r.want("aws/shop/shop-db refused")[0], "AWS rejected a change to db", "db.huge")
	r.apply(state.NoteResource{ID: "shop-db", Accepted: true})
	r.want()
	r.apply(state.PutValues{App: "shop", Born: a.Created, Sealed: []byte("s"), Problem: "TOKEN: access denied"})
	r.says(r.want("aws/shop/variables refused")[0], "TOKEN: access denied")
	r.apply(state.NoteResource{ID: "shop-db", State: state.ManagedLost})
	r.want("aws/shop/shop-db gone", "aws/shop/variables refused")
	r.apply(state.NoteResource{ID: "shop-db", State: "available", Problem: "deletion protection is on"})
	r.do("delete", "run 30s")
	r.says(r.want("aws/shop-db refused")[0], "slipway rack aws")
}

func TestMissingBackupsAtAWS(t *testing.T) {
	r := running(t)
	a, _ := r.State.View().App("shop")
	files := &state.ManagedResource{Resource: managed.Resource{App: "shop", Name: "files", Type: "efs"}, Born: a.Created}
	r.apply(state.SetAccount{Account: managed.Account{Region: "eu-west-1"}},
		state.MoveResource{ID: "shop-files", To: managed.Creating, New: files, Asks: true},
		state.NoteResource{ID: "shop-files", State: "available", Accepted: true},
		state.MoveResource{ID: "shop-files", From: managed.Creating, To: managed.Ready, Address: "files.test"})
	deploy := func(id, backups string) {
		active, _ := r.State.View().Release(a.Release)
		next := api.Release{ID: api.ReleaseID(id), App: "shop", Build: active.Build, Services: active.Services,
			Managed: map[api.ResourceName]map[string]string{"files": {"type": "efs", managed.FileBackups: backups}}}
		r.apply(state.CreateRelease{Release: next},
			state.CreateDeployment{Deployment: api.Deployment{ID: api.DeploymentID(id), App: "shop", Release: next.ID}})
		r.do("run 2m")
	}
	deploy("unchosen", "")
	r.says(r.want("aws/shop/shop-files unprotected")[0], "files has no backups at AWS", "automaticBackups: true")
	deploy("declined", "false")
	r.want()
}

func TestProviderFails(t *testing.T) {
	r := running(t)
	r.apply(state.SetGrowth{Pool: "default", Growth: &pools.Growth{Provider: pools.Command, Program: "/usr/lib/machines", Max: 3,
		Idle: time.Hour}})
	r.want()
	r.apply(state.NoteProblem{Pool: "default", Problem: "quota exceeded"})
	r.says(r.want("pool/default failed")[0], "quota exceeded")
	r.apply(state.NoteProblem{Pool: "default"})
	r.want()
}

func TestBucketIsBehindOrHasLostFiles(t *testing.T) {
	r := running(t)
	r.apply(state.PutBackupStore{Store: state.BackupStore{Endpoint: "https://s3.test", Bucket: "b", AccessKey: "a", Sealed: []byte("s")}})
	r.says(r.want("bucket/key missing")[0], "slipway rack bucket key")
	note := func(status api.BucketStatus) { r.apply(state.NoteBucket{Life: "l", Status: status}) }
	r.apply(state.SetRecoveryKey{Recipient: "age1"}, state.BeginLife{ID: "l"})
	note(api.BucketStatus{At: r.Now(), Behind: r.Now().Add(-time.Minute)})
	r.stays(2 * time.Hour) // the leader says so if it lasts
	note(api.BucketStatus{At: r.Now(), Behind: r.Now().Add(-day), Lost: api.SampleOf([]string{"wal/1"})})
	r.says(r.want("bucket/contents lost", "bucket/uploads behind")[0], "wal/1")
	r.apply(state.RemoveBackupStore{})
	r.want()
}

func TestBucketWithALagOrExpiringLocks(t *testing.T) {
	r := running(t)
	r.apply(state.PutBackupStore{Store: state.BackupStore{Endpoint: "https://s3.test", Bucket: "b", AccessKey: "a", Sealed: []byte("s")}},
		state.SetRecoveryKey{Recipient: "age1"}, state.BeginLife{ID: "l"},
		state.PutSettings{Settings: api.RackSettings{BucketLag: time.Hour}})
	note := func(status api.BucketStatus) { r.apply(state.NoteBucket{Life: "l", Status: status}) }
	note(api.BucketStatus{At: r.Now(), Behind: r.Now().Add(-90 * time.Minute)})
	r.want()
	note(api.BucketStatus{At: r.Now(), Behind: r.Now().Add(-3 * time.Hour), LockProblem: "not allowed"})
	r.says(r.want("bucket/locks expiring", "bucket/uploads behind")[0], "not allowed", "s3:PutObjectRetention")
}

func TestServerHasPanicked(t *testing.T) {
	r := running(t)
	servers(r, "s1", "s2")
	r.in.Panics = map[string]troubles.Panics{"s1": {Count: 2, Last: r.Now(), What: "the call GetApp"}, "s2": {Last: r.Now()}}
	r.says(r.want("server/s1 panicked", "server/s2 panicked")[0], "the call GetApp", "started: 2", "slipway rack logs")
	r.in.Servers[1].Status = "silent"
	r.want("server/s2 away", "server/s1 panicked")
	r.skip(time.Hour)
	r.want("server/s2 away")
}

func TestTheEvidenceNamesTheError(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1", "promote v1", "run 30s")
	p := r.copyOf("web", 1)
	o := p.Observed
	o.State = api.StateExited
	o.Finished = r.Now()
	o.ExitCode = 1
	o.Lines = api.TextsOf([]string{"Error: SECRET is not set", "    at main (/app/a.js:1:7)", "", "Node.js v20.20.2"})
	r.apply(state.Reporting(p.Node, map[api.ProcessID]api.ProcessStatus{p.ID: o}))
	r.says(r.want("service/shop/web down")[0], "error line: Error: SECRET is not set")
}
