package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/hosts"
)

// peers are hosts for Postgres without a rack: three for its copies, and one for a client.
type peers struct {
	*hosts.Rig
	t   *testing.T
	dir string
	// disk has the data of the first primary of Patroni.
	disk *disk
}

func newPeers(t *testing.T) *peers {
	dir, err := os.MkdirTemp("", "peers") // the user postgres cannot enter that of the test
	if err == nil {
		err = os.Chmod(dir, 0o777)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	first := newDisk(t, filepath.Join(dir, "disk0"))
	first.run("chown", "postgres", first.dir)
	rig, err := hosts.New(hosts.Config{Dir: filepath.Join(dir, "rig"), Hosts: 4, Bound: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { rig.Close() })
	return &peers{rig, t, dir, first}
}

// command returns a script for a host, which runs as the user postgres.
func (p *peers) command(host int, script string) *hosts.Cmd {
	cmd := p.Host(host).Command(p.t.Context(), "setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", "sh", "-ec",
		"PATH=$(echo /usr/lib/postgresql/*/bin | tr ' ' :):$PATH; "+script)
	cmd.Dir = p.dir
	return cmd
}

func (p *peers) run(host int, script string) string {
	p.t.Helper()
	out, err := p.command(host, script).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// serve starts a script that ends with its host.
func (p *peers) serve(host int, script string) {
	p.t.Helper()
	cmd := p.command(host, fmt.Sprintf("exec >>log%d 2>&1; %s", host, script))
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	go func() { _ = cmd.Wait() }() // it is killed
}

// await waits until a query on the client's host answers "t".
func (p *peers) await(url, query string) {
	p.t.Helper()
	await.For(p.t, query, 3*time.Minute, func() (string, bool) {
		out, _ := p.command(3, fmt.Sprintf(`psql -Atc "%s" '%s' || tail -n 5 log?`, query, url)).CombinedOutput() // out has the error
		return string(out), string(out) == "t\n"
	})
}

// byHand starts a primary and two standbys, of which it waits for one, and an archive of its WAL. It returns a function
// that runs pgbench.
func (p *peers) byHand() func(args string) string {
	const flags = "-c listen_addresses='*' -c unix_socket_directories= -c wal_log_hints=on -c hot_standby_feedback=on"
	url := fmt.Sprintf("postgres://postgres@%s/postgres", p.Host(0).Addr())
	p.run(0, `initdb -A trust -D d0; printf 'host %s all all trust\n' all replication >>d0/pg_hba.conf`)
	p.serve(0, "exec postgres -D d0 -c synchronous_standby_names='ANY 1 (walreceiver)' "+flags)
	p.await(url, "SELECT true")
	for i := 1; i <= 2; i++ {
		p.serve(i, fmt.Sprintf("pg_basebackup -R -c fast -D d%d -d %s; exec postgres -D d%[1]d %[3]s", i, url, flags))
	}
	p.await(url, "SELECT count(*) = 2 FROM pg_stat_replication WHERE sync_state = 'quorum'")
	p.serve(3, "mkdir archive; exec pg_receivewal -D archive --compress=lz4 -d "+url)
	p.await(url, "SELECT count(*) = 3 FROM pg_stat_replication WHERE state = 'streaming'")
	return func(args string) string { return p.run(3, "pgbench "+args+" "+url) }
}

// patroniConfig has only what Patroni needs to start.
const patroniConfig = `{scope: bench, name: n%[1]d, etcd3: {host: "%[3]s:2379"},
restapi: {listen: "%[2]s:8008", connect_address: "%[2]s:8008"},
bootstrap: {dcs: {postgresql: {}}, pg_hba: [host all all all trust, host replication all all trust]},
postgresql: {listen: "%[2]s:5432", connect_address: "%[2]s:5432", data_dir: %[4]s/disk%[1]d/data, pgpass: %[4]s/pass%[1]d,
  parameters: {unix_socket_directories: ""},
  authentication: {superuser: {username: postgres}, replication: {username: replicator, password: bench}}}}`

// patroniMax is how long a failover of Patroni is waited for.
const patroniMax = 3 * time.Minute

// patroni returns the pause of the writer in a directory, when the primary of Patroni loses its power.
func (p *peers) patroni(writer string) time.Duration {
	return p.patroniUnder(writer, func() {
		if err := p.Host(0).PowerOff(); err != nil {
			p.t.Fatal(err)
		}
	})
}

// stalledPatroni is patroni for a disk that freezes.
func (p *peers) stalledPatroni(writer string) time.Duration {
	defer p.disk.heal()
	return p.patroniUnder(writer, p.disk.freeze)
}

// patroniUnder returns the time from a fault to the first commit of the next primary, or else patroniMax.
func (p *peers) patroniUnder(writer string, fault func()) time.Duration {
	etcd, servers := p.Host(3).Addr(), []string{}
	p.serve(3, fmt.Sprintf("exec etcd --data-dir etcd --listen-client-urls http://%s:2379 --advertise-client-urls http://%[1]s:2379", etcd))
	for i := range 3 {
		config := fmt.Sprintf(patroniConfig, i, p.Host(i).Addr(), etcd, p.dir)
		p.serve(i, fmt.Sprintf("echo '%s' >p%d.yml; exec patroni p%[2]d.yml", config, i))
		if servers = append(servers, p.Host(i).Addr().String()); i == 0 { // so that it is the primary
			p.await("postgres://postgres@"+servers[0], "SELECT NOT pg_is_in_recovery()")
		}
	}
	url := "postgres://postgres@" + strings.Join(append(servers[1:], servers[0]), ",") +
		"/postgres?target_session_attrs=read-write&connect_timeout=1&sslmode=disable"
	p.await(url, "SELECT count(*) = 2 FROM pg_stat_replication WHERE state = 'streaming' AND application_name LIKE 'n_'")
	p.run(3, "mkdir acks; psql -c 'CREATE TABLE entries (name text PRIMARY KEY)' '"+url+"'")
	cmd := p.Host(3).Command(p.t.Context(), filepath.Join(writer, "writer"), filepath.Join(p.dir, "acks"))
	cmd.Env = []string{"DATABASE_URL=" + url, "PATIENCE=1s"} // nobody resets its connection
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	go func() { _ = cmd.Wait() }() // as in serve
	acks := func() []ack { return readAcks(filepath.Join(p.dir, "acks", "*")) }
	await.For(p.t, "a row", patroniMax, func() (string, bool) { return "", len(acks()) > 0 })
	began := time.Now()
	fault()
	for ; time.Since(began) < patroniMax; time.Sleep(time.Second) { // the rows have their times
		if all := acks(); all[len(all)-1].timeline > 1 {
			return firstAfterFailover(all, began)
		}
	}
	return patroniMax
}
