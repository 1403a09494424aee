package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/e2e/rig"
	"slipway/e2e/s3"
)

// troubleOf returns the trouble with a key, or one without a state, and what slipway status has printed.
func (r *rack) troubleOf(key string) (api.Trouble, string) {
	r.T.Helper()
	out, _ := r.Slipway("status", "--json")
	var list []api.Trouble
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		r.T.Fatalf("%v:\n%s", err, out)
	}
	if i := slices.IndexFunc(list, func(t api.Trouble) bool { return t.Key == key }); i >= 0 {
		return list[i], out
	}
	return api.Trouble{}, out
}

// trouble waits until a trouble has a state. The state "" waits for its end.
func (r *rack) trouble(key, state string) (found api.Trouble) {
	r.T.Helper()
	r.Await(fmt.Sprintf("the state %q of %s", state, key), time.Minute, func() (out string, ok bool) {
		found, out = r.troubleOf(key)
		return out, found.State == state
	})
	return found
}

// types types a command line, which has to succeed.
func (r *rack) types(line string) string {
	r.T.Helper()
	out := r.Must(strings.Fields(line)[1:]...)
	r.T.Logf("$ %s\n%s", line, out)
	return out
}

// advised returns the command at the end of the advice of a trouble.
func (r *rack) advised(t api.Trouble) string {
	r.T.Helper()
	_, words, ok := strings.Cut(t.Advice, ": slipway ")
	if !ok {
		r.T.Fatalf("the advice has no command: %+v", t)
	}
	return "slipway " + words
}

// TestAdviceAboutBackups: the commands of slipway status show why a backup is bad, and end the trouble once its cause
// is gone.
func TestAdviceAboutBackups(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := &rack{rig.Start(t, rig.Config{Place: rig.InOneProcess})}
	r.BaseImages("postgres")
	r.Must("deploy", r.source("resources:\n  database: {type: postgres, options: {version: 15, cpu: 50, mem: 128}}\n"), "-a", ledgerApp)
	const key = "backup/ledger/database"
	bad := func(state, why string, repair func()) {
		t.Helper()
		out, _ := r.Slipway("resources", "backup", "database", "-a", ledgerApp)
		r.mentions(out, why)
		next := r.trouble(key, state).Next
		r.mentions(r.types(next[0]), state, why)
		repair()
		r.mentions(r.types(next[1]), "proved")
		r.trouble(key, "")
	}

	file := r.query("CREATE TABLE lost AS SELECT 1 AS n; CHECKPOINT; SELECT current_setting('data_directory') || '/' || pg_relation_filepath('lost')")
	r.Must("exec", "resource-database", "-a", ledgerApp, "--", "rm", file)
	bad("failed", "could not open file", func() { r.query("DROP TABLE lost") })

	r.query(`CREATE FUNCTION fits() RETURNS bool LANGUAGE sql AS $$ SELECT current_setting('test.fits', true) IS NOT NULL $$;
		CREATE TABLE odd (n int CHECK (public.fits())); SET test.fits = on; INSERT INTO odd VALUES (1)`)
	bad("damaged", "violates check constraint", func() { r.query("DROP TABLE odd") })

	// This row ends the session that loads it, as the end of the server would.
	r.query(`CREATE OR REPLACE FUNCTION fits() RETURNS bool LANGUAGE sql AS $$
		SELECT CASE WHEN current_setting('test.fits', true) IS NULL THEN pg_terminate_backend(pg_backend_pid()) ELSE true END $$;
		CREATE TABLE odd (n int CHECK (public.fits())); SET test.fits = on; INSERT INTO odd VALUES (1)`)
	bad("untried", "terminating connection", func() { r.query("DROP TABLE odd") })

	r.unstored(key)
}

// unstored lets a bucket spoil what it gets, until the advice about that is followed.
func (r *rack) unstored(key string) {
	bucket := s3.New("backups", "ann", "secret")
	server := httptest.NewServer(bucket)
	defer server.Close()
	set := func() {
		r.In("secret").Must("rack", "bucket", "set", "backups", "--access-key", "ann", "--endpoint", server.URL)
	}
	set()
	bucket.Spoil(true)
	r.backUp()
	unstored := r.trouble(key, "unstored")
	r.mentions(r.types(unstored.Next[0]), unstored.Evidence[0])
	r.mentions(r.types(r.advised(unstored)), server.URL)
	r.backUp()
	if still, out := r.troubleOf(key); still.State != "unstored" {
		r.T.Errorf("after another backup that is not in the bucket:\n%s", out)
	}
	bucket.Spoil(false)
	set()
	r.trouble(key, "")
}

// shopHost is the domain of the app in a certified rack.
const shopHost = "www.shop.test"

// certified is a rack with an ACME CA, and an app whose domain has no DNS record yet.
type certified struct {
	*rack
	dns   *acmetest.DNS
	ca    *acmetest.Authority
	flags string // that name the CA
}

// startCertified starts such a rack. life is that of its certificates.
func startCertified(t *testing.T, life time.Duration) (c certified) {
	c.rack = &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Prepare: func(r *rig.Rack) []string {
		up, err := r.Uplink()
		if err != nil {
			t.Fatal(err)
		}
		c.dns = acmetest.NewDNSAt(t, up.String())
		c.ca = acmetest.New(t, acmetest.Config{Addr: up.String(), DNS: c.dns, HTTPPort: 80, TLSPort: 443, Life: life})
		return []string{"--resolver", c.dns.Addr}
	}})}
	roots := c.File("roots.pem")
	c.must(os.WriteFile(roots, []byte(c.ca.Roots), 0o600))
	c.flags = " --directory " + c.ca.Directory + " --roots " + roots
	c.types("slipway certs authority set" + c.flags)
	c.Must("deploy", c.Source("shop", "services:\n  web:\n    build: .\n    port: 8000\n    health: /check\n    domain: "+shopHost+"\n"), "-a", "shop")
	return c
}

// TestAdviceAboutACertificate: a domain gets none, because it has no DNS record. The next command names the record,
// and the advice gets the certificate at once.
func TestAdviceAboutACertificate(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startCertified(t, 0)
	node := r.Nodes()[0]
	missing := r.trouble("certificate/shop/"+shopHost, "missing")
	r.mentions(r.types(missing.Next[0]), "Set these DNS records", node.Host.Addr().String())
	r.dns.Set(shopHost, node.Host.Addr().String())
	r.types(r.advised(missing))
	r.trouble(missing.Key, "")
	r.trusted(node, shopHost, r.ca.Signers)
}

// TestAdviceAboutACertificateWithoutItsCA: nobody renews it, so it is late and then expires. The advice sets a CA again;
// its flags lead to that of the test in the place of Let's Encrypt.
func TestAdviceAboutACertificateWithoutItsCA(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startCertified(t, time.Minute)
	node := r.Nodes()[0]
	missing := r.trouble("certificate/shop/"+shopHost, "missing")
	r.dns.Set(shopHost, node.Host.Addr().String())
	r.types(r.advised(missing))
	r.trusted(node, shopHost, r.ca.Signers)
	r.types("slipway certs authority remove")

	r.mentions(r.types(r.trouble(missing.Key, "late").Next[0]), shopHost)
	expired := r.trouble(missing.Key, "expired")
	r.mentions(r.types(expired.Next[0]), "expired")
	if handshake(node, shopHost, r.ca.Signers) == nil {
		t.Error("clients accept a certificate that is called expired")
	}
	r.types(r.advised(expired) + r.flags)
	r.trouble(missing.Key, "")
	r.trusted(node, shopHost, r.ca.Signers)
}

// handshake returns an error unless the router of a node has a certificate for a host from one of some authorities.
func handshake(node *rig.Part, host string, roots *x509.CertPool) error {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 10 * time.Second}, "tcp", node.Host.Addr().String()+":443",
		&tls.Config{ServerName: host, RootCAs: roots})
	if err != nil {
		return err
	}
	return conn.Close()
}

// trusted waits until handshake succeeds.
func (r *rack) trusted(node *rig.Part, host string, roots *x509.CertPool) {
	r.T.Helper()
	r.Await("a trusted certificate of "+host, 15*time.Second, func() (string, bool) {
		err := handshake(node, host, roots)
		return fmt.Sprint(err), err == nil
	})
}

// TestAdviceAfterANewAuthority: a restart of its agent gives a router certificates of the new authority, and interrupts
// nothing.
func TestAdviceAfterANewAuthority(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, "", 1, 1)
	r.deploy("shop", 1)
	node, host, before := r.Nodes()[0], "web.shop."+rig.Domain, r.only("shop", "")
	authority := func() *x509.CertPool {
		pem, err := os.ReadFile(filepath.Join(r.Servers()[0].Data, "machine/trust.pem"))
		r.must(err)
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(pem)
		return pool
	}
	old := authority()
	r.trusted(node, host, old)
	r.Must("rack", "ca", "rotate", "--wait", "--reason", "a backup was lost")
	r.Await("trust.pem without the old authority", time.Minute, func() (string, bool) {
		return "the certificate of the app is still trusted", handshake(node, host, authority()) != nil
	})

	load := r.loaded("shop", 2, 1)
	load.begun(r)
	node.Stop()
	r.must(node.Start())
	r.trusted(node, host, authority())
	load.unharmed("the agent restarts")
	r.says("ps -a shop", string(before))
}

// TestAdviceAboutAnAgentThatCannotStart: the next command and the log of the agent both say why.
func TestAdviceAboutAnAgentThatCannotStart(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, "", 1, 1)
	node, key := r.Nodes()[0], "node/"+string(r.theNode().ID)
	node.Stop()
	logs := filepath.Join(node.Data, "node/logs")
	r.must(os.RemoveAll(logs))
	r.must(os.WriteFile(logs, nil, 0o600))
	logged := len(node.Output())
	r.must(node.Start())
	failed := r.trouble(key, "failed")
	r.mentions(r.types(failed.Next[0]), "not a directory")
	r.logs(node, logged, "not a directory")

	node.Stop()
	r.must(os.Remove(logs))
	r.must(node.Start())
	r.trouble(key, "")
}

// TestAdviceAboutAFullDisk: the command in the advice finds what fills a disk. When the disk is enlarged under the running
// node, the trouble ends. A restart of the agent lets processes reserve the new space. The disk is a tmpfs, because
// to enlarge a mounted ext4 takes CAP_SYS_RESOURCE, which containers and sandboxes often lack.
func TestAdviceAboutAFullDisk(t *testing.T) {
	need.Long(t)
	t.Parallel()
	disk, err := os.MkdirTemp("", "sld")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Remove(disk) })
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=400m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) }) // only memory would stay
	r := &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Data: []string{t.TempDir(), disk}})}
	r.deploy("shop", 1)
	forgotten := filepath.Join(disk, "forgotten")
	r.must(os.Mkdir(forgotten, 0o700))
	fillTo(t, filepath.Join(forgotten, "file"), 5)

	full := r.trouble("disk/"+string(r.theNode().ID), "nearly-full")
	r.mentions(r.types(full.Next[0]), "% used")
	r.mentions(r.types(r.advised(full)+" --yes"), "Freed")
	r.Must("scale", "web", "--count", "2", "-a", "shop") // the only node uses the space that it has left

	r.must(syscall.Mount("tmpfs", disk, "tmpfs", syscall.MS_REMOUNT, "size=20g"))
	r.trouble(full.Key, "")
	r.complete("shop", 2)
	r.Nodes()[0].Stop()
	r.must(r.Nodes()[0].Start())
	r.Await("the new size as the capacity of the node", 15*time.Second, func() (string, bool) {
		size := r.theNode().Capacity.Disk
		return size.String(), size > 10*api.GiB
	})
}
