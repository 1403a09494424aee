package console

import (
	"context"
	"io"
	"path"
	"regexp"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/pools"
)

// This file has what the fake rack says about data, domains and machines, and its record of changes.

// change is a call that changes the rack, or reveals something.
type change struct {
	method, reason string
	request        proto.Message
}

var onlyReads = regexp.MustCompile(`^(List|Get[^E]|Find|Plan|Diff|Query|Capacity|Sign)`)

// record notes each change. One that the fake does not have succeeds, with an empty answer.
func (f *fakeRack) record(ctx context.Context, r any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	method := path.Base(info.FullMethod)
	if onlyReads.MatchString(method) {
		return next(ctx, r)
	}
	reason, _ := pb.Reason(ctx)
	f.mu.Lock()
	f.changes = append(f.changes, change{method, reason, r.(proto.Message)})
	refusal := f.refusals[method]
	f.mu.Unlock()
	if refusal != nil {
		return nil, pb.Error(refusal)
	}
	reply, err := next(ctx, r)
	if status.Code(err) == codes.Unimplemented {
		return pb.Doc(struct{}{}), nil
	}
	return reply, err
}

// changed returns the changes since it was last called.
func (f *fakeRack) changed() []change {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := f.changes
	f.changes = nil
	return all
}

func methodsOf(all []change) (methods []string) {
	for _, c := range all {
		methods = append(methods, c.method)
	}
	return methods
}

// sick returns a value if the rack has troubles, and otherwise the zero value.
func sick[T any](f *fakeRack, value T) (none T) {
	if f.sound {
		return none
	}
	return value
}

const secretValue = "swordfish-0123456789"

func (f *fakeRack) GetEnv(context.Context, *pb.ObjectRequest) (*pb.EnvReply, error) {
	return &pb.EnvReply{Release: "R14", Env: map[string]string{"DATABASE_URL": "postgres://app:pw@database.shop:5432/app",
		"MAIL_FROM": hostile, "STRIPE_KEY": secretValue}}, nil
}

func (f *fakeRack) SetEnv(context.Context, *pb.SetEnvRequest) (*pb.Document, error) {
	return pb.Doc(api.ReleaseInfo{ID: "R15", Number: 15}), nil
}

func (f *fakeRack) Promote(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	return pb.Doc(api.Deployment{ID: "D14", App: "shop"}), nil
}

func (f *fakeRack) CreateBuild(context.Context, *pb.CreateBuildRequest) (*pb.Document, error) {
	return pb.Doc(api.BuildInfo{ID: "B16"}), nil
}

func (f *fakeRack) certificates() []api.Certificate {
	return []api.Certificate{
		{ID: "shop.example.com", Hosts: []string{"shop.example.com"}, Issuer: "Let's Encrypt R11", Automatic: true,
			From: f.ago(20 * day), Until: f.now.Add(70 * day), Renew: f.now.Add(40 * day)},
		{ID: "imported-1", Hosts: []string{"*.customers.example.org", "customers.example.org"}, Issuer: "Example CA",
			From: f.ago(300 * day), Until: f.now.Add(65*day - sick(f, 66*day))},
		{ID: "www.a-customer-with-a-long-name.example", Hosts: []string{"www.a-customer-with-a-long-name.example"},
			Automatic: true, Problem: sick(f, "the name does not lead to the rack: "+hostile), Next: f.now.Add(time.Hour)},
	}
}

func (f *fakeRack) ListCertificates(context.Context, *pb.ListCertificatesRequest) (*pb.Documents, error) {
	return pb.Docs(f.certificates()), nil
}

func (f *fakeRack) GetCertificateAuthority(context.Context, *pb.GetCertificateAuthorityRequest) (*pb.Document, error) {
	return pb.Doc(api.CertificateAuthority{Directory: "https://acme.example.com/directory"}), nil
}

func (f *fakeRack) domains() []api.Domain {
	const long = "www.a-customer-with-a-long-name.example"
	return []api.Domain{
		{Host: "shop.example.com", App: "shop", Service: "web", DNS: &api.DomainDNS{Here: true, Through: []string{"192.0.2.8"}},
			Certificate: &f.certificates()[0]},
		{Host: long, App: "shop", Service: "web", Added: true, Certificate: &f.certificates()[2], DNS: &api.DomainDNS{
			Here: f.sound, Leads: []string{"192.0.2.7"}, Note: "something else answers at 192.0.2.7",
			Records: []api.DNSRecord{{Name: long, Type: "CNAME", Value: "web.shop.apps.example.com"}}}},
	}
}

func (f *fakeRack) ListDomains(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	all := f.domains()
	for i := range all {
		all[i].DNS, all[i].Certificate = nil, nil
	}
	return pb.Docs(all), nil
}

func (f *fakeRack) FindDomains(ctx context.Context, _ *pb.DomainsRequest) (*pb.Documents, error) {
	if f.silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return pb.Docs(f.domains()), nil
}

func (f *fakeRack) AddDomains(context.Context, *pb.DomainsRequest) (*pb.Documents, error) {
	return pb.Docs(f.domains()), nil
}

func (f *fakeRack) archive() *api.Archive {
	if f.rewinds != nil {
		return f.rewinds
	}
	return &api.Archive{Windows: []api.Window{{From: f.ago(7 * day), To: f.ago(2 * time.Second)}},
		Stalled: sick(f, &api.Setback{Since: f.ago(12 * time.Minute), Message: "the disk of server-2 is full"})}
}

func (f *fakeRack) GetArchive(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	return pb.Doc(f.archive()), nil
}

func (f *fakeRack) records() []api.VolumeStatus {
	now := api.Generation{Number: 2 + f.restores.Load(), Node: "n2", NodeName: "node-2"}
	restore := &api.Restore{Backup: "K2", Status: api.RestoreDone, Into: now, Author: "ann", Ended: f.ago(3 * time.Hour)}
	if !f.sound {
		restore.Status, restore.Message = api.RestoreFailed, "no node has room for it"
	}
	return []api.VolumeStatus{
		{Ready: true, VolumeRecord: api.VolumeRecord{ID: "V1", App: "shop", Service: api.ResourceName("database").Service(),
			Resource: "postgres", Current: now, Archive: f.archive(), Restore: restore,
			Older: []api.Generation{{Number: 1, NodeName: "node-1", Until: f.now.Add(21 * time.Hour)}}}},
		{VolumeRecord: api.VolumeRecord{ID: "V2", App: "shop", Service: "web", Current: api.Generation{NodeName: "node-3"},
			Backups: []api.VolumeBackup{{ID: "K9", Status: api.BackupProved, Created: f.ago(7 * time.Hour), Files: 12_840,
				Size: 1800 * api.MiB}}},
			Loss: sick(f, &api.Loss{Cause: "its data is on node node-3, which is down", Backup: "the last backup is 7 h old",
				Next: []string{"slipway backups restore web -a shop"}})},
	}
}

func (f *fakeRack) ListVolumeRecords(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs(f.records()), nil
}

func (f *fakeRack) ListVolumes(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.VolumeInfo{{Service: f.records()[0].Service, Name: "data", Node: "node-2", Size: 412 * api.MiB},
		{Service: "web", Name: "uploads", Node: "node-3", Size: 1843 * api.MiB}}), nil
}

func (f *fakeRack) ListBackups(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	if f.noDumps {
		return &pb.Documents{}, nil
	}
	all := []api.Backup{{ID: "K3", Author: "ann", Before: "K2"}, {ID: "K2"}, {ID: "K1"}}
	for i := range all {
		b := &all[i]
		b.App, b.Resource, b.Status, b.Whole, b.Created = "shop", "database", api.BackupProved, true, f.ago(3*time.Hour+time.Duration(i)*day)
		b.Dump, b.Rows, b.Elsewhere = 96*api.MiB, 1_204_331, "https://bucket.example"
	}
	if !f.sound {
		all[2].Status, all[2].Message, all[2].Elsewhere = api.BackupDamaged, "table orders has other rows: "+hostile, ""
	}
	return pb.Docs(all), nil
}

func (f *fakeRack) ReadBackup(_ *pb.ObjectRequest, stream grpc.ServerStreamingServer[pb.BuildChunk]) error {
	if err := stream.Send(&pb.BuildChunk{Data: slices.Repeat([]byte("CREATE TABLE orders;\n"), 1000)}); err != nil || !f.silent {
		return err
	}
	return pb.Error(api.Errorf(api.CodeUnavailable, "%w", io.ErrUnexpectedEOF))
}

func (f *fakeRack) appBackup() api.AppBackup {
	return api.AppBackup{BackupSet: api.BackupSet{ID: "K7", Name: "before-import"}, App: "shop", Status: api.BackupProved,
		Author: "ann", Created: f.ago(50 * time.Hour), Members: []api.BackupPart{
			{Service: f.records()[0].Service, Type: "postgres", Size: 90 * api.MiB}, {Service: "web", Size: api.GiB}}}
}

func (f *fakeRack) ListAppBackups(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.AppBackup{f.appBackup()}), nil
}

func (f *fakeRack) BackUpApp(context.Context, *pb.AppBackupRequest) (*pb.Document, error) {
	return pb.Doc(f.appBackup()), nil
}

func (f *fakeRack) RunTimer(context.Context, *pb.ObjectRequest) (*pb.Documents, error) {
	return &pb.Documents{}, nil
}

func (f *fakeRack) ListDeleted(context.Context, *pb.ListAppsRequest) (*pb.Documents, error) {
	return pb.Docs([]api.DeletedApp{{ID: "shop.33", Name: "shop", Deleted: f.ago(time.Hour), Until: f.now.Add(23 * time.Hour)}}), nil
}

func (f *fakeRack) PlanDrain(context.Context, *pb.NodeRequest) (*pb.Document, error) {
	return pb.Doc(api.DrainPlan{Moves: []api.DrainMove{{App: "shop", Service: "web", To: "n2"},
		{App: "blog", Service: "web", To: "n2", Downtime: true, Reason: "it is the only copy"}}}), nil
}

func (f *fakeRack) ListPools(context.Context, *pb.ListPoolsRequest) (*pb.Documents, error) {
	return pb.Docs([]pools.Pool{{Pool: api.Pool{Name: "default", Strategy: api.BinPack}},
		{Pool: api.Pool{Name: "gpu", Strategy: api.EvenOut}, Growth: &pools.Growth{Min: 1, Max: 5, Provider: "webhook"},
			Monthly: 48.5, Next: sick(f, "add a machine, because 2 processes have no room"),
			Machines: sick(f, []pools.Machine{{ID: "n9", Phase: "requested", Since: f.ago(time.Minute), Problem: hostile}})},
	}), nil
}

func (f *fakeRack) Capacity(context.Context, *pb.CapacityRequest) (*pb.Documents, error) {
	one := api.Amount{CPU: 8000, Memory: 32 * api.GiB}
	return pb.Docs([]api.Capacity{
		{Pool: "default", Nodes: 3, Eligible: 3, Total: one.Add(one).Add(one), Used: one, Largest: api.Amount{Memory: 25 * api.GiB}},
		{Pool: "gpu", Nodes: 1, Eligible: 1, Total: one, Used: api.Amount{CPU: 7500, Memory: 28 * api.GiB}, Largest: api.Amount{Memory: 4 * api.GiB}},
	}), nil
}

func (f *fakeRack) ListRisks(context.Context, *pb.ListRisksRequest) (*pb.Documents, error) {
	return pb.Docs([]api.Risk{{Kind: "node", Name: "node-1", Rack: api.RackGoesOn},
		{Kind: "node", Name: "gpu-1", Rack: api.RackGoesOn, Unchecked: true},
		{Kind: "node", Name: "node-2", Rack: api.RackNoMajority,
			Down:     []api.Outage{{App: "blog", Service: "web", Until: "it runs on another node", Heals: true}},
			Unplaced: []api.Unplaced{{App: "shop", Service: "worker", Copies: 2, Why: "no node has 512 MiB free"}},
			Data:     []api.DataRisk{{App: "shop", Name: "database", Loses: api.LosesSeconds, Why: "its archive has the rest"}}},
	}), nil
}

func (f *fakeRack) ListDrains(context.Context, *pb.ListDrainsRequest) (*pb.Documents, error) {
	return pb.Docs([]api.Drain{{Name: "loki", URL: "https://loki.example.com/loki/api/v1/push", Rack: true,
		DrainCounts: api.DrainCounts{Sent: 18_220_431, Waiting: sick(f, 3*api.MiB), Problem: sick(f, "status 503: "+hostile)}}}), nil
}

func (f *fakeRack) TestDrain(context.Context, *pb.DrainRequest) (*pb.Documents, error) {
	return pb.Docs([]api.DrainStatus{{Name: "node-1"}, {Name: "node-2", DrainCounts: api.DrainCounts{Problem: "refused"}}}), nil
}

func (f *fakeRack) ListTeams(context.Context, *pb.ListTeamsRequest) (*pb.Documents, error) {
	used := api.Reserved{Amount: api.Amount{CPU: 1500, Memory: 3 * api.GiB}, Apps: 1}
	return pb.Docs([]api.TeamInfo{{Team: api.Team{Name: "retail", Quota: api.Quota{Memory: new(8 * api.GiB), GPUs: new(0)}},
		Reserved: used, Apps: []api.TeamApp{{Name: "shop", Reserved: used}}, Over: sick(f, []string{hostile})}}), nil
}

func (f *fakeRack) ListTokens(context.Context, *pb.ListTokensRequest) (*pb.Documents, error) {
	return pb.Docs([]api.Token{{ID: "t1", Name: "ann", Role: api.RoleAdmin, Created: f.ago(300 * day)},
		{ID: "t2", Name: "ci", Role: api.RoleDeployer, Apps: []api.AppName{"shop", "old"}, Deleted: []api.AppName{"old"},
			Created: f.ago(30 * day), Expires: f.now.Add(60 * day)},
		{ID: "t3", Name: "wall", Role: api.RoleViewer, Created: f.ago(91 * day), Expires: f.ago(day)},
		{ID: "t4", Name: "join-agent", Role: "join-agent"}}), nil
}

func (f *fakeRack) CreateToken(_ context.Context, r *pb.CreateTokenRequest) (*pb.CreateTokenReply, error) {
	return &pb.CreateTokenReply{Token: pb.Marshal(api.Token{Name: r.GetName()}), Secret: "slip_" + formNumber()}, nil
}

const heldText = `resources:
  database: {type: postgres}
services:
  web:
    build: .
    port: 3000
    resources: [database]
    hooks: {before-promote: bin/migrate}
  worker: {build: ., command: bin/worker}
  thumbnails: {build: ., command: bin/thumbnails --quality 80}
timers:
  invoices: {schedule: "0 3 * * *", service: worker, command: bin/invoices}
`

func (f *fakeRack) GetManifest(context.Context, *pb.AppRequest) (*pb.Document, error) {
	if f.manifest != nil {
		return pb.Doc(*f.manifest), nil
	}
	text := heldText + sick(f, "# </textarea><script>alert(1)</script>")
	return pb.Doc(api.ManifestInfo{Held: &api.Held{Manifest: text, Settled: true, Revision: 3}}), nil
}

func (f *fakeRack) ChangeManifest(context.Context, *pb.ChangeManifestRequest) (*pb.Document, error) {
	return pb.Doc(api.ManifestResult{Build: &api.BuildInfo{ID: "B16"}}), nil
}

func (f *fakeRack) Invite(context.Context, *pb.CreateTokenRequest) (*pb.PassReply, error) {
	return &pb.PassReply{Secret: "invitation", Expires: f.now.Add(time.Hour).UnixNano()}, nil
}
