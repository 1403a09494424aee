package state

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pools"
)

// byMachines are the commands that only the rack, its agents and its leader give, and PurgeService, which has a
// transcript of its own.
var byMachines = []Command{
	NoteJobs{}, DropJobs{}, StartTasks{},
	Reclaim{}, // see package server/steps/reclaim
	HoldBuild{}, MoveTrial{}, BeginGateTest{}, EndGateTest{}, BackUpForProposal{}, CarryOut{},
	ForgetGit{}, NoteGit{}, MoveGitRun{}, TellGitRun{}, PutPull{}, ForgetPull{}, TellPull{}, FillPreview{}, ReadyPreview{},
	ApprovePull{}, // also of users; its event names who has approved
	SetFiring{}, TellChannel{}, NoteDelivery{},
	NoteArchive{}, MarkArchive{},
	AddStandby{}, StartStandby{}, SetStandby{}, DropStandby{}, ConfirmStandbys{}, DoubtStandbys{}, NoteStandby{},
	NoteSickness{}, SetStrict{},
	BeginSwitch{}, ForceFailover{}, AbortSwitch{}, PromoteStandby{}, // see standby_test.go
	RegisterNode{}, UpdateProcesses{}, AckRoutes{}, ApplyPlan{}, SetWant{}, UpdateDeployment{}, SetRoutes{}, ChangeRoutes{}, SetReady{}, SetDesired{},
	SetNodeStatus{}, StartBuild{}, Autoscale{}, Reap{}, PurgeApp{}, PutServer{}, PutHolding{}, RunTimer{}, PurgeService{},
	SetRecoveryKey{}, BeginLife{}, NoteBucket{}, BeginComeback{}, NoteComeback{}, // see testdata/recovery.txt
	StoreBackup{}, DropLeftovers{}, FailCertificate{}, SetChallenges{}, PutOrder{}, PutTicketKeys{},
	GiveUpVolume{}, RevertVolume{}, DropGeneration{}, BeginRestore{}, FillVolume{}, EndRestore{}, // see volume_test.go
	BeginClone{}, MoveClone{}, EndClone{}, DropClone{}, ClaimData{}, SettleData{}, CancelOperation{}, BeginOwnedRestore{},
	RetryRestore{}, UseRestore{}, // see operation_test.go, and package e2e/bubble
	BeginAWSMove{}, AdvanceAppOperation{}, FailAppOperation{}, EndAppOperation{}, // see package e2e/bubble
	PutRehearsal{}, RenewPerson{}, SweepLogins{},
	MoveFloating{}, NoteRecords{}, ReportEdge{}, // see package server/steps/edge
	RecordMemory{}, MarkDefaults{}, SealTexts{},
	RecordRepairs{}, SetUnowned{}, // see testdata/repair.txt
	ReportWireGuard{}, DefaultEncryption{},
	ReportPaths{}, ShutDownNode{}, SetConditions{}, MarkSilent{}, LoseProcesses{}, DisplaceCopies{}, ReinstateCopies{},
	ExtendLeases{}, EndLeaseExtension{}, // see package e2e/bubble
	BeginAppBackup{}, DropAppBackup{}, BeginAppRestore{}, // see app_backup_test.go
	BeginVolumeBackup{}, EndVolumeBackup{}, DropVolumeBackup{}, BeginFileRestore{}, StartFileRestore{}, PauseFileRestore{},
	EndFileRestore{}, BeginMove{}, StartMove{}, PauseMove{}, EndMove{}, // see package server/data/volumes
	BeginUpgrade{}, PauseDatabase{}, BeginPassword{}, MovePassword{}, // see volume_upgrade_test.go
	BackUpForPatch{}, ApplyPatch{}, BackUpForRestore{}, // see package e2e/bubble
	AdvanceClosing{},     // see isolation_allowances_test.go
	BeginImport{},        // see volume_import_test.go
	SetVisitorPassword{}, // see preview_test.go
	NoteEnd{}, ReportDisk{}, RefuseTwin{}, MoveMachine{}, NoteProblem{}, MoveResource{}, NoteResource{}, NoteTargets{}, PutValues{},
	PutAuthorities{}, PutImportPassword{}, PutBucketKeys{}, NoteShared{}, EndRename{},
}

// byUsers are all the others, each so that it changes something after those before it.
func byUsers() []Command {
	key, count, yes := api.ServiceKey{App: "shop", Service: "web"}, 3, true
	release := func(id api.ReleaseID) api.Release {
		web := api.ServiceSpec{Name: "web", Port: api.Port{Number: 80}, Domains: []string{"shop.example.test"}, Canary: &api.Canary{Shares: []int{5}}}
		return api.Release{ID: id, App: "shop", Build: "B1", Services: []api.ServiceSpec{web}, Timers: []api.Timer{{Name: "t", Service: "web", Schedule: "@daily"}}}
	}
	return []Command{
		ConfigureRack{Rack: Rack{Name: "test", ClusterID: "c1"}},
		CreateApp{App: api.App{Name: "shop"}},
		CreateApp{App: api.App{Name: "gated"}},
		SetPipeline{App: "gated", Pipeline: api.Pipeline{Approval: true}},
		FreezeApp{App: "gated"},
		CreateProposal{Proposal: Proposal{Proposal: api.Proposal{ID: "P1", App: "gated", Asked: true}}},
		ApproveProposal{Proposal: ProposalKey{"gated", "P1"}},
		EndProposal{Proposal: ProposalKey{"gated", "P1"}, Status: api.ProposalRejected},
		LockApp{App: "shop", Locked: true},
		LockData{App: "shop"},
		LockApp{App: "shop"},
		ExpireApp{App: "shop", At: time.Unix(2_000_000_000, 0)},
		ExpireApp{App: "shop"},
		NoteSession{App: "shop", Object: "p0", What: "terminal in web"},
		CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		CreateRelease{Release: release("R1")},
		EndBuild{Build: "B1", Release: new(release("R2"))},
		CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		MoveCanary{App: "shop", Deployment: "D1", Step: api.CanaryStep{Service: "web", Share: 5, Since: time.Unix(1, 0)}, Event: "5 %"},
		ContinueCanary{App: "shop"},
		SetScale{Key: key, Override: &api.ScaleOverride{Count: &count}},
		ShareVolumes{Key: key, Allowed: true},
		AllowDiscard{Key: key, Paths: []string{"/app/uploads"}},
		RestartService{Key: key},
		CreateProcess{Process: api.Process{ID: "p1", App: "shop", Service: "web", Kind: api.KindRun}},
		StopProcess{Process: "p1"},
		CancelDeployment{App: "shop"},
		UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}}, // it comes too late
		SetTimer{App: "shop", Timer: "t", Suspended: true},
		PutQueue{Queue: api.Queue{Name: "q"}},
		RemoveQueue{Queue: "q"},
		CreateJob{Job: NewJob("J1", "shop", api.JobSpec{}, &api.ServiceSpec{Name: "work"})},
		StopJob{Job: "J1", Result: api.JobCancelled},
		RetryJob{Job: "J1"},
		PutPool{Pool: api.Pool{Name: "front", Strategy: api.EvenOut}},
		SetGrowth{Pool: "front", Growth: &pools.Growth{Max: 3, Provider: pools.Command, Program: "/bin/cloud", Idle: time.Minute}},
		UpdateNode{Node: "n1", Draining: &yes},
		UpdateNode{Node: "n1", Label: map[string]string{"zone": "a"}},
		RemoveNode{Node: "n1"},
		CreateApp{App: api.App{Name: "caller"}},
		SetAllowance{App: "shop", Allowance: api.Allowance{From: "caller", Service: "web"}, Allowed: true},
		CloseNetwork{App: "shop", Closed: true},
		CloseNetwork{Closed: true},
		PutTeam{Team: api.Team{Name: "red"}, New: true},
		MoveApp{App: "shop", Team: "red"},
		MoveApp{App: "shop"},
		RemoveTeam{Team: "red"},
		PutToken{Token: Token{ID: "a", Name: "a", Role: api.RoleAdmin, Hash: []byte("a")}},
		PutToken{Token: Token{ID: "t", Name: "t", Role: api.RoleViewer, Hash: []byte("t")}},
		PutToken{Token: Token{ID: "t", Name: "t", Role: api.RoleDeployer, Hash: []byte("t")}},
		OpenPass{Pass: Pass{ID: "link", Token: "t", Link: true, Expires: time.Unix(1000, 0)}},
		OpenPass{Pass: Pass{ID: "pass", Token: "t", Expires: time.Unix(1000, 0)}, Link: "link"},
		EndPass{ID: "pass"},
		DeleteToken{ID: "t"},
		PutLoginProvider{Provider: LoginProvider{LoginProvider: api.LoginProvider{Issuer: "i", ClientID: "c", Console: "u"}}},
		PutLoginRule{Rule: api.LoginRule{Name: "bob", Subject: "1", Role: api.RoleViewer}},
		LogInPerson{Claims: Claims{Person: api.Person{Issuer: "i", Subject: "1"}}, Name: "bob", Token: "b", Hash: []byte("b"), Pass: Pass{ID: "b"}},
		RemovePerson{Name: "bob"},
		AdmitPerson{Name: "bob"},
		PutLoginRule{Rule: api.LoginRule{Name: "ci", Role: api.RoleViewer, Jobs: &api.JobRule{Refs: []string{"r"}, Events: []string{"push"}}}},
		LogInJob{Job: api.Job{Ref: "r", Event: "push"}, Token: "j", Hash: []byte("j")},
		RemoveLoginRule{Name: "ci"},
		RemoveLoginProvider{},
		RemoveServer{ID: "s1"},
		RaiseFormat{To: FormatFirst + 1},
		CreateApp{App: api.App{Name: "draft"}},
		HoldChanges{App: "draft", Changes: []api.ManifestChange{{Kind: api.SetPort, Port: 80}}},
		BeginRename{App: "draft", Rename: api.Rename{To: "wiki"}},
		RenameApp{App: "draft"},
		PutShared{SharedKey: SharedKey{Reference: "@shared:KEY"}, Sealed: []byte("s")},
		RemoveShared{SharedKey: SharedKey{Reference: "@shared:KEY"}},
		CreateApp{App: api.App{Name: "blog"}},
		MoveHost{Host: "shop.example.test", App: "blog"},
		AddDomains{Key: key, Hosts: []string{"a.test"}},
		RemoveDomains{App: "shop", Hosts: []string{"a.test"}},
		PutAuthority{Authority: Authority{Fingerprint: "f1", Cert: []byte("c"), Key: []byte("k"), Active: true}},
		PutAuthority{Authority: Authority{Fingerprint: "f2", Cert: []byte("c"), Key: []byte("k")}},
		LeaveBehind{Machines: []string{"node/n9"}},
		SwitchAuthority{Fingerprint: "f2"},
		RemoveAuthority{Fingerprint: "f1"},
		PutRegistry{Registry: Registry{Server: "r.test", Username: "ann", Sealed: []byte("s")}},
		ShareRegistry{Server: "r.test", Sharing: api.RegistrySharing{All: true}},
		RemoveRegistry{Server: "r.test"},
		PutBackup{Backup: api.Backup{ID: "K1", App: "blog", Resource: "db", Status: api.BackupRunning}},
		PutBackup{Backup: api.Backup{ID: "K1", App: "blog", Resource: "db", Status: api.BackupProved}},
		DropBackup{App: "blog", Backup: "K1"},
		PutBackupStore{Store: BackupStore{Endpoint: "https://s3.test", Bucket: "backups", AccessKey: "ann", Sealed: []byte("s")}},
		RemoveBackupStore{},
		PutCertifier{Certifier: Certifier{CertificateAuthority: api.CertificateAuthority{Directory: "https://acme.test/dir"}}},
		PutCertificate{Certificate: Certificate{ID: "shop.test", Hosts: []string{"shop.test"}, Automatic: true, Chain: "c", Sealed: []byte("s")}},
		RenewCertificate{ID: "shop.test"},
		UseCertificate{Key: api.ServiceKey{App: "shop", Service: "web"}, ID: "shop.test"},
		RemoveCertificate{ID: "shop.test"},
		RemoveCertifier{},
		PutDNSProvider{Provider: DNSProvider{DNSProvider: api.DNSProvider{Name: "cloudflare"}}},
		RemoveDNSProvider{Name: "cloudflare"},
		PutFloating{Addr: "192.0.2.50", Pool: "front"},
		PutDNSName{Name: api.DNSName{Name: "*.rack.test", Pool: "front", TTL: time.Minute}},
		RemoveAddress{Address: "192.0.2.50"},
		PutGitHost{Host: GitHost{GitHost: api.GitHost{Name: "h", URL: "https://git.test"}, Sealed: []byte("s")}},
		ConnectGit{App: "shop", Settings: api.GitSettings{Host: "h", Repository: "acme/shop"}},
		SetPreviews{App: "shop"},
		StartGitRun{Run: api.GitRun{App: "shop", Commit: "c"}},
		PauseGit{App: "shop", Paused: true},
		DisconnectGit{App: "shop"},
		PutSettings{Settings: api.RackSettings{KeepReleases: 5}},
		ApplySettings{Steps: []Setting{{PutSettings: &PutSettings{}}}},
		PutGitHost{Host: GitHost{GitHost: api.GitHost{Name: "other", URL: "https://git.test"}, Sealed: []byte("s")}},
		RemoveGitHost{Name: "other"},
		PutLogDrain{Drain: LogDrain{Name: "logs", URL: "https://logs.test", Sealed: []byte("s")}},
		RemoveLogDrain{Name: "logs"},
		PutChannel{Channel: Channel{Channel: api.Channel{ChannelKey: api.ChannelKey{Name: "chat"}, Kind: "slack"}, Sealed: []byte("s")}},
		RemoveChannel{Channel: api.ChannelKey{Name: "chat"}},
		SetSilence{Silence: api.Silence{Until: time.Unix(1e9, 0)}},
		ConfigureRack{Rack: Rack{Name: "test", Domain: "rack.test", HTTPSPort: 443, Network: "10.192.0.0/16"}},
		SetDomain{Domain: "new.test"},
		ForgetDomain{Domain: "rack.test"},
		SetEncryption{On: true},
		PutServer{Server: api.Server{ID: "s9", Raft: "s9:1", Registry: "192.0.2.9:7421", Formats: Formats()}},
		PublishConsole{Name: "console"},
		SetAccount{Account: managed.Account{Region: "eu-west-1"}},
		SetTargets{Pool: "front"},
		RemoveAccount{},
		PutCatalogue{Catalogue: api.Catalogue{Name: "coolify"}},
		KeepRelease{Release: api.KeptRelease{Version: "v1", Files: []api.ReleaseFile{
			{Name: "slipway-linux-amd64", Digest: fmt.Sprintf("sha256:%064d", 0)}}}},
		PauseApp{App: "shop"},
		ResumeApp{App: "shop"},
		DeleteApp{App: "shop"},
		Reap{Apps: []api.AppName{"shop"}},
		UndeleteApp{App: "shop", Deployment: "D2"},
	}
}

// Everything that a user changes leaves an event that says who did it and why, and it is kept.
func TestEveryChangeOfAUserIsRecorded(t *testing.T) {
	s := New()
	s.ApplyAll(1, []Entry{
		{Actor: "node/n1", Command: RegisterNode{Node: api.Node{ID: "n1", Name: "one", Capacity: api.Amount{CPU: 1, Memory: 1}}}},
		{Actor: "rack", Command: PutServer{Server: api.Server{ID: "s1", Name: "one", Raft: "s1:1"}}},
	})
	known := map[string]bool{}
	for _, cmd := range byMachines {
		known[fmt.Sprintf("%T", cmd)] = true
	}
	for i, cmd := range byUsers() {
		known[fmt.Sprintf("%T", cmd)] = true
		index := uint64(i + 2)
		r := s.Apply(index, Entry{At: time.Unix(int64(i), 0), Actor: "ann", Reason: "for the fair", Command: cmd})
		if r.Err != nil {
			t.Fatalf("%T: %v", cmd, r.Err)
		}
		if len(r.Events) == 0 {
			t.Errorf("%T leaves no event", cmd)
		}
		for _, e := range r.Events {
			if e.Actor != "ann" || e.Reason != "for the fair" || e.Object == "" || e.Index != index {
				t.Errorf("%T: event %+v", cmd, e)
			}
		}
		if kept := s.View().Events(); kept[len(kept)-1].Index != index {
			t.Errorf("%T: the last event that is kept is %+v", cmd, kept[len(kept)-1])
		}
	}
	for _, name := range declared(t) {
		if !known["state."+name] {
			t.Errorf("command %s is neither among those of users nor among those of machines", name)
		}
	}
}

// declared lists the types of the package that are commands.
func declared(t *testing.T) (names []string) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		if here, err := build.Default.MatchFile(".", path); err != nil || !here {
			continue // of another version, or a test
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "Type" {
				names = append(names, f.Recv.List[0].Type.(*ast.Ident).Name)
			}
		}
	}
	if len(names) < 30 {
		t.Fatalf("only %d commands: %q", len(names), names)
	}
	return names
}

// The record is bounded whatever happens, and a replica that was restored goes on with the same
// one.
func TestTheRecordIsBounded(t *testing.T) {
	a, b := New(), New()
	apply := func(index uint64, actor string, cmd Command) {
		for _, s := range []*State{a, b} {
			s.Apply(index, Entry{At: time.Unix(int64(index), 0).UTC(), Actor: actor, Command: cmd})
		}
	}
	apply(1, "ann", CreateApp{App: api.App{Name: "shop"}})
	apply(2, "node/n1", RegisterNode{Node: api.Node{ID: "n1", Name: "one", BootID: "1", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}})
	const n = 3 * EventsKept
	for i := range uint64(n) {
		apply(3+i, "ann", LockApp{App: "shop", Locked: i%2 == 0})
		if i == n/2 {
			restored, err := Decode(bytes.NewReader(bytesOf(t, b)))
			if err != nil {
				t.Fatal(err)
			}
			b = restored
		}
	}
	kept := a.View().Events()
	if len(kept) != EventsKept+1 || kept[0].Type != "node.joined" || kept[1].Index != 3+n-EventsKept || kept[EventsKept].Index != 2+n {
		t.Errorf("%d events are kept, the first is %+v, the last %+v", len(kept), kept[0], kept[len(kept)-1])
	}
	if !bytes.Equal(bytesOf(t, a), bytesOf(t, b)) {
		t.Error("the replicas differ")
	}

	const processes = 5 * perEntryMax
	for i := range processes {
		id := api.ProcessID(fmt.Sprintf("p%03d", i))
		apply(n+10, "ann", CreateProcess{Process: api.Process{ID: id, App: "shop", Service: "web", Kind: api.KindRun}})
		apply(n+11, "rack", ApplyPlan{Assign: []api.Assign{{Process: id, Node: "n1"}}})
	}
	long := strings.Repeat("é", messageMax)
	r := a.Apply(n+20, Entry{Actor: "ann", Command: StopProcess{Process: "p000", Reason: long}})
	if kept := a.View().Events(); r.Events[0].Message != long || len(kept[len(kept)-1].Message) > messageMax+len("…") {
		t.Errorf("a message of %d bytes is kept with %d", len(long), len(kept[len(kept)-1].Message))
	}
	a.Apply(n+21, Entry{Actor: "rack", Command: SetNodeStatus{Node: "n1", Status: api.NodeDown}})
	if kept := a.View().Events(); kept[len(kept)-1].Type != "node.down" {
		t.Errorf("after a node with %d processes went down, the last event is %+v", processes, kept[len(kept)-1])
	}
	r = b.Apply(n+21, Entry{Actor: "ann", Command: RegisterNode{Node: api.Node{ID: "n1", Name: "one", BootID: "2", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}}}})
	of := 0
	for _, e := range b.View().Events() {
		if e.Index == n+21 {
			of++
		}
	}
	if len(r.Events) != processes+1 || of != perEntryMax {
		t.Errorf("an entry with %d events leaves %d", len(r.Events), of)
	}
}

func bytesOf(t *testing.T, s *State) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := s.View().Encode(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
