package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"slipway/api"
	"slipway/e2e/awsfake"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/e2e/s3"
)

// mishaps returns a way to cause each kind of trouble, by rack.
func mishaps() []story {
	return []story{
		{"apps", 1, nil, []mishap{
			{api.TroubleBuild, (*watched).brokenBuild}, {api.TroubleDeployment, (*watched).brokenRelease},
			{api.TroubleTimer, (*watched).brokenTimer}, {api.TroubleService, (*watched).sickService},
			{api.TroubleJob, (*watched).brokenJob},
		}},
		{"visitors", 1, nil, []mishap{
			{api.TroubleAlert, (*watched).failingRequests},
			{api.TroubleDomain, (*watched).movedAddress}, {api.TroubleNetwork, (*watched).refusedCall},
			{api.TroubleRequests, func(*watched) func() { return func() {} }}, // the same errors cause both
		}},
		{"outside", 1, (*watched).withCAAndProvider, []mishap{
			{api.TroubleCertificate, (*watched).noDNSRecord}, {api.TroubleDrain, (*watched).lockedDrain},
			{api.TroubleChannel, (*watched).lockedChannel}, {api.TroublePool, (*watched).brokenProvider},
			{api.TroubleBucket, (*watched).spoilingBucket}, {api.TroubleGit, (*watched).unreadableRepository},
		}},
		{"machines", 3, (*watched).withSmallDisk, []mishap{
			{api.TroubleAWS, (*watched).refusedByAWS}, {api.TroubleUpgrade, (*watched).oldAgent},
			{api.TroubleDisk, (*watched).fullDisk}, {api.TroubleNode, (*watched).lostNode},
			{api.TroubleServer, (*watched).lostServer},
		}},
		{"data", 1, nil, []mishap{
			{api.TroubleStandby, (*watched).tooFewNodes}, {api.TroubleArchive, (*watched).unreadableFile},
			{api.TroubleBackup, (*watched).brokenTable}, {api.TroubleVolume, (*watched).missingVolume},
			{api.TroubleDatabase, (*watched).brokenSettings},
		}},
		{"habits", 1, nil, []mishap{
			{api.TroubleOperation, (*watched).heldRestore}, {api.TroubleConnections, (*watched).fullCache},
			{api.TroubleFiles, (*watched).strayDatabase}, {api.TroublePort, (*watched).wrongPort},
			{api.TroubleVariable, (*watched).gatedVariable}, {api.TroubleLogin, (*watched).expiredSecret},
		}},
	}
}

// app deploys the test app, with more keys for its service and then for the manifest.
func (r *watched) app(name, more string) {
	r.Must("deploy", r.Source(name, "environment: [MODE=]\nservices:\n  web:\n    build: .\n    port: 8000\n"+
		"    health: {path: /check, interval: 1}\n    scale: {count: 1, cpu: 20, memory: 32}\n"+more), "-a", name)
}

// fails runs a command that must fail.
func (r *watched) fails(args ...string) {
	if out, code := r.Slipway(args...); code == 0 {
		r.T.Fatalf("slipway %q has succeeded:\n%s", args, out)
	}
}

func (r *watched) get(app, path string) {
	web := rig.HTTP(r.Nodes()[0].Host.Addr().String())
	defer web.CloseIdleConnections()
	if answer, err := web.Get("https://web." + app + "." + rig.Domain + path); err == nil {
		answer.Body.Close()
	}
}

func (r *watched) brokenBuild() func() {
	dir := r.Source("unbuilt", "services:\n  web: {build: .}\n")
	r.must(os.Remove(filepath.Join(dir, "testapp")))
	r.fails("deploy", dir, "-a", "unbuilt")
	return func() { r.app("unbuilt", "") }
}

func (r *watched) brokenRelease() func() {
	r.app("crashes", "")
	r.fails("env", "set", "MODE=crash", "--promote", "-a", "crashes")
	return func() { r.Must("env", "set", "MODE=mended", "--promote", "-a", "crashes") }
}

func (r *watched) brokenTimer() func() {
	r.app("timed", "timers:\n  clean: {service: web, command: [exit, '3'], schedule: '@yearly'}\n")
	r.Slipway("timers", "run", "clean", "-a", "timed")
	return func() { r.Must("timers", "suspend", "clean", "-a", "timed") }
}

func (r *watched) brokenJob() func() {
	r.app("batch", "jobs:\n  work: {service: web, command: [read, /missing]}\n")
	r.Slipway("jobs", "run", "work", "-a", "batch")
	return func() {
		r.app("batch", "jobs:\n  work: {service: web, command: [exit, '0']}\n")
		r.Must("jobs", "run", "work", "-a", "batch")
	}
}

func (r *watched) sickService() func() {
	r.app("sick", "")
	r.get("sick", "/sick")
	return func() { r.Must("restart", "web", "-a", "sick") }
}

// failingRequests passes its health check, and answers visitors with errors.
func (r *watched) failingRequests() func() {
	r.app("fails", "alerts:\n  errors: {errors: 50%, for: 15s}\n")
	r.Must("env", "set", "MODE=broken", "--promote", "-a", "fails")
	ctx, cancel := context.WithTimeout(r.T.Context(), 30*time.Minute)
	var client sync.WaitGroup
	r.T.Cleanup(func() { cancel(); client.Wait() })
	client.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) { // the pace of a client
			r.get("fails", "/")
		}
	})
	return func() { r.Must("env", "set", "MODE=mended", "--promote", "-a", "fails") }
}

func (r *watched) withCAAndProvider(cfg *rig.Config) {
	cfg.Prepare = func(machines *rig.Rack) []string {
		up, err := machines.Uplink()
		if err == nil {
			err = os.MkdirAll(machines.File("programs"), 0o755)
		}
		if err != nil {
			r.t.Fatal(err)
		}
		r.dns = acmetest.NewDNSAt(r.t, up.String())
		r.ca = acmetest.New(r.t, acmetest.Config{Addr: up.String(), DNS: r.dns, HTTPPort: 80, TLSPort: 443})
		return []string{"--resolver", r.dns.Addr, "--pool-programs", machines.File("programs")}
	}
}

func (r *watched) noDNSRecord() func() {
	r.must(os.WriteFile(r.File("roots.pem"), []byte(r.ca.Roots), 0o600))
	r.Must("certs", "authority", "set", "--directory", r.ca.Directory, "--roots", r.File("roots.pem"))
	r.app("shop", "    domain: "+shopHost+"\n")
	return func() {
		r.dns.Set(shopHost, r.Nodes()[0].Host.Addr().String())
		r.Must("certs", "renew", shopHost)
	}
}

// locked returns the URL of a receiver that refuses everything until it is opened.
func (r *watched) locked() (url string, open func()) {
	var opened atomic.Bool
	return r.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !opened.Load() {
			http.Error(w, "unknown token", http.StatusUnauthorized)
		}
	})), func() { opened.Store(true) }
}

func (r *watched) lockedDrain() func() {
	url, open := r.locked()
	r.Must("drains", "add", url, "--name", "logs", "-a", "shop")
	r.get("shop", "/say?text=hello")
	return open
}

func (r *watched) lockedChannel() func() {
	url, open := r.locked()
	r.Must("alerts", "add", url, "--kind", "heartbeat")
	return func() { open(); r.Must("alerts", "test", "heartbeat") }
}

func (r *watched) brokenProvider() func() {
	path, broken := filepath.Join(r.File("programs"), "cloud.sh"), r.File("broken")
	r.must(os.WriteFile(path, fmt.Appendf(nil, "#!/bin/sh\n[ ! -e '%s' ] || { echo no quota >&2; exit 1; }\n", broken), 0o755))
	r.Must("pools", "set", "default", "--min", "1", "--max", "3", "--provider", "command", "--program", path)
	r.must(os.WriteFile(broken, nil, 0o600))
	return func() { r.must(os.Remove(broken)) }
}

func (r *watched) spoilingBucket() func() {
	bucket := s3.New("backups", "ann", "secret")
	url := r.serve(bucket)
	set := func() {
		r.In("secret").Must("rack", "bucket", "set", "backups", "--access-key", "ann", "--endpoint", url)
	}
	set()
	bucket.Spoil(true)
	r.Must("apps", "create", "news") // for the bucket
	return func() { bucket.Spoil(false); set() }
}

// withSmallDisk gives the first node a disk that is quickly filled, and builds the last release.
func (r *watched) withSmallDisk(cfg *rig.Config) {
	r.released = programs.LastRelease().Programs(r.t)
	var err error
	if r.disk, err = os.MkdirTemp("", "sld"); err == nil {
		r.t.Cleanup(func() { os.Remove(r.disk) })
		err = syscall.Mount("tmpfs", r.disk, "tmpfs", 0, "size=400m")
	}
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = syscall.Unmount(r.disk, syscall.MNT_DETACH) }) // only memory would stay
	cfg.Data = []string{r.t.TempDir(), r.t.TempDir(), r.t.TempDir(), r.disk}
}

func (r *watched) refusedByAWS() func() {
	cloud := awsfake.New(func() time.Time { return time.Unix(0, 0).Add(100 * time.Since(r.began)) }) // it takes minutes
	r.In(awsfake.SecretKey).Must("aws", "set", "--region", awsfake.Region, "--endpoint", r.serve(cloud), "--access-key", awsfake.AccessKey)
	deploy := func(options string) {
		r.Slipway("deploy", r.Source("cloud", "services:\n  web: {build: ., scale: 0}\n"+
			"resources:\n  db: {type: rds-postgres, options: {"+options+"}}\n"), "-a", "cloud")
	}
	deploy("")
	deploy("parameterGroupName: tunned")
	return func() { deploy("") }
}

func (r *watched) oldAgent() func() {
	node, present := r.Nodes()[1], r.Nodes()[1].Bin()
	use := func(bin string) {
		node.Stop()
		node.Use(bin)
		r.must(node.Start())
	}
	use(r.released)
	return func() { use(present) }
}

func (r *watched) fullDisk() func() {
	fillTo(r.T, filepath.Join(r.disk, "forgotten"), 5)
	return func() { r.must(os.Remove(filepath.Join(r.disk, "forgotten"))) }
}

func (r *watched) lostNode() func() {
	node := r.Nodes()[2]
	r.must(node.PowerOff())
	return func() { r.must(node.PowerOn()) }
}

func (r *watched) lostServer() func() {
	leader := r.leader()
	others := slices.DeleteFunc(slices.Clone(r.Servers()[1:]), func(p *rig.Part) bool { return p == leader })
	others[0].Kill()
	return func() { r.must(others[0].Start()) }
}

// databases deploys two databases: database, and lone with more options.
func (r *watched) databases(options string) {
	r.Must("deploy", r.source("resources:\n  database: {type: postgres, options: {version: 15, cpu: 50, mem: 128}}\n"+
		"  lone: {type: postgres, options: {version: 15, cpu: 50, mem: 128"+options+"}}\n"), "-a", ledgerApp)
}

func (r *watched) tooFewNodes() func() {
	r.BaseImages("postgres")
	r.app("files", "    volumes: [/data]\n")
	r.Must("deploy", r.source("resources:\n  db: {type: postgres, options: {version: 15, cpu: 50, mem: 128}}\n"), "-a", "stopped")
	r.databases(", durable: true")
	return func() { r.databases("") }
}

func (r *watched) brokenTable() func() {
	file := r.query("CREATE TABLE lost AS SELECT 1 AS n; CHECKPOINT; " +
		"SELECT current_setting('data_directory') || '/' || pg_relation_filepath('lost')")
	r.Must("exec", "resource-database", "-a", ledgerApp, "--", "rm", file)
	r.fails("resources", "backup", "database", "-a", ledgerApp)
	return func() {
		r.query("DROP TABLE lost")
		r.Must("resources", "backup", "database", "-a", ledgerApp)
	}
}

func (r *watched) unreadableFile() func() {
	file := r.query("SHOW data_directory") + "/unreadable"
	r.Must("exec", "resource-database", "-a", ledgerApp, "--", "sh", "-c", `touch "$0" && chmod 0 "$0"`, file)
	r.fails("resources", "backup", "database", "--base", "-a", ledgerApp)
	return func() {
		r.Must("exec", "resource-database", "-a", ledgerApp, "--", "rm", "-f", file)
		r.Must("resources", "backup", "database", "--base", "-a", ledgerApp)
	}
}

// stop stops the only process of an app.
func (r *watched) stop(app string) {
	r.Slipway("ps", "stop", string(r.only(api.AppName(app), "")), "-a", app)
}

func (r *watched) missingVolume() func() {
	var dir string
	r.must(filepath.WalkDir(r.Nodes()[0].Data, func(path string, _ os.DirEntry, _ error) error {
		if strings.HasSuffix(path, "/volumes/files") {
			dir = path
			return filepath.SkipAll
		}
		return nil
	}))
	away := filepath.Dir(dir) + ".away" // among the volumes, it would be reported as one that belongs to no app
	r.must(os.Rename(dir, away))
	r.stop("files")
	r.trouble("volume/files/web", "missing")
	return func() { r.must(os.Rename(away, dir)) }
}

func (r *watched) brokenSettings() func() {
	var file string
	r.must(filepath.WalkDir(r.Nodes()[0].Data, func(path string, _ os.DirEntry, _ error) error {
		if strings.Contains(path, "/volumes/stopped/") && filepath.Base(path) == "postgresql.conf" {
			file = path
			return filepath.SkipAll
		}
		return nil
	}))
	settings, err := os.ReadFile(file)
	r.must(err)
	r.must(os.WriteFile(file, []byte("no setting\n"), 0))
	r.stop("stopped")
	return func() { r.must(os.WriteFile(file, settings, 0)) }
}

// heldRestore waits for a one-off that has the volume.
func (r *watched) heldRestore() func() {
	r.app("held", "    volumes: [/data]\n")
	r.Must("volumes", "backup", "web", "-a", "held")
	r.Must("run", "web", "--detach", "-a", "held", "--", "wait")
	restore := r.CLI(r.T.Context(), "volumes", "restore", "web", "--no-backup", "--yes", "-a", "held")
	r.must(restore.Start())
	go func() { _ = restore.Wait() }() // it fails when the app is gone
	return func() { r.Must("apps", "delete", "held", "--yes") }
}

func (r *watched) fullCache() func() {
	r.BaseImages("redis")
	deploy := func(clients int) {
		r.Must("deploy", r.source(fmt.Sprintf(`resources: {cache: {type: redis, options: {version: 7, cpu: 20, settings: maxclients=10}}}
services:
  pool:
    image: redis:7
    command: [sh, -c, 'trap exit TERM; for n in $(seq %d); do redis-cli -u $CACHE_URL --user default BLPOP none 0 & done; wait']
    resources: [cache]
    scale: {cpu: 20, memory: 64}
`, clients)), "-a", "crowded")
	}
	deploy(8)
	return func() { deploy(1) }
}

func (r *watched) strayDatabase() func() {
	r.app("stray", "")
	file := filepath.Join(r.T.TempDir(), "app.db")
	r.must(os.WriteFile(file, append([]byte("SQLite format 3\x00"), make([]byte, 8192)...), 0o644))
	r.Must("cp", file, "web:/app.db", "-a", "stray")
	return func() { r.Must("apps", "delete", "stray", "--yes") }
}

func (r *watched) wrongPort() func() {
	r.Must("deploy", r.Source("misled", "services:\n  web:\n    build: .\n    port: 8001\n    environment: [PORT=8000]\n"+
		"    health: {disable: true}\n    scale: {count: 1, cpu: 20, memory: 32}\n"), "-a", "misled")
	return func() { r.app("misled", "") }
}

func (r *watched) refusedCall() func() {
	r.app("guarded", "    allow: []\n")
	r.app("nosy", "")
	r.fails("exec", "web", "-a", "nosy", "--", "/testapp", "get", "http://web.guarded:8000/")
	return func() { r.app("guarded", "    allow: [nosy]\n") }
}

func (r *watched) movedAddress() func() {
	host := "former." + rig.Domain
	r.app("former", "")
	r.app("heir", "")
	r.Must("rack", "teams", "create", "other")
	r.Must("apps", "move", "heir", "--team", "other")
	r.Must("domains", "move", host, "heir")
	r.Must("domains", "add", host, "-a", "heir")
	return func() { r.Must("domains", "move", host, "former") }
}

// gatedVariable is one that the rack does not deploy by itself.
func (r *watched) gatedVariable() func() {
	r.app("gated", "")
	r.Must("env", "shared", "set", "HOW=old")
	r.Must("env", "set", "MODE=@shared:HOW", "--promote", "-a", "gated")
	r.Must("pipeline", "freeze", "--for", "1h", "-a", "gated")
	r.Slipway("env", "shared", "set", "HOW=new", "--wait=false")
	return func() {
		r.Must("pipeline", "unfreeze", "-a", "gated")
		r.Must("env", "set", "MODE=@shared:HOW", "--promote", "-a", "gated")
	}
}
