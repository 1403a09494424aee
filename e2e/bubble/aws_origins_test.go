package bubble

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
)

// mentions fails the test unless something has a text.
func (r *rack) mentions(what string, got any, want string) {
	r.t.Helper()
	if text := fmt.Sprintf("%+v", got); !strings.Contains(text, want) {
		r.t.Errorf("%s: %s\nwant: %s", what, text, want)
	}
}

// refusesAtAWS fails the test unless the rack refuses a manifest of shop with a text.
func (r *rack) refusesAtAWS(resource, want string) {
	r.t.Helper()
	_, err := r.CreateBuild(r.ctx, "shop", client.Build{ManifestFile: "convox.yml", Manifest: atAWS(resource)})
	r.mentions(resource, err, want)
}

// nameAtAWS returns the name that a resource of shop has there.
func (r *rack) nameAtAWS(name api.ResourceName) string {
	r.t.Helper()
	info, err := r.Resource(r.ctx, "shop", name)
	r.must(info, err)
	return info.AWS
}

// TestImportOfADatabase: an app gets a database that exists only when an operator has tagged it. The database keeps its
// password and its settings, and is a resource like all others from then on.
func TestImportOfADatabase(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		r.must(r.CreateApp(r.ctx, "shop"))
		r.cloud.AddDatabase("production", "postgres", "old-secret")
		db := func(name, more string) string {
			return atAWS("db: {type: rds-postgres, options: {import: " + name + ", masterUserPassword: " + more + "}}")
		}
		r.refusesAtAWS("db: {type: rds-postgres, options: {import: production}}", "needs the password that the database has")
		r.mentions("a wrong name", r.deploy("shop", db("produktion", "x")).Failure, "AWS has no database produktion in eu-west-1")
		r.mentions("no tag", r.deploy("shop", db("production", "x")).Failure, "--tags Key=slipway:import,Value=shop")
		r.cloud.Tag("production", managed.TagImport, "shop")
		succeeded(r, r.deploy("shop", db("production", "mistyped")))
		succeeded(r, r.deploy("shop", db("production", "old-secret, encrypted: true")))
		time.Sleep(10 * time.Minute) // virtual
		const url = "postgres://admin:old-secret@production.abcdefghijkl.eu-west-1.rds.amazonaws.com:5432/store?sslmode=require"
		info, err := r.Resource(r.ctx, "shop", "db")
		if got := r.variable("shop", "DB_URL"); got != url || err != nil || info.URL != url || info.Waiting != "" {
			t.Errorf("the process has %s, and the rack says %+v, %v", got, info, err)
		}
		if changes := r.cloud.Changes(); len(changes) > 0 || r.cloud.Created() != 0 {
			t.Errorf("AWS got %q, and has %q", changes, r.cloud.Names())
		}
		r.mentions("the CAs of RDS", r.variable("shop", "NODE_EXTRA_CA_CERTS"), "rds-ca.pem")
		r.refusesAtAWS("db: {type: rds-postgres, options: {snapshot: monday}}", "resource db has its data already")
		r.refusesAtAWS("two: {type: rds-postgres, options: {import: production, masterUserPassword: x}}", "holds the database production already")

		succeeded(r, r.deploy("shop", db("production", "old-secret, storage: 200")))
		time.Sleep(10 * time.Minute) // virtual
		r.mentions("a change", r.cloud.Changes(), "[AllocatedStorage=200]")
		succeeded(r, r.deployAnyway("shop", manifest(1, "")))
		r.mentions("the owner's protection", r.DeleteResource(r.ctx, "shop", "db"), "--no-deletion-protection")
		r.cloud.Set("production", map[string]string{"DeletionProtection": "false"})
		r.must(nil, r.DeleteResource(r.ctx, "shop", "db"))
		r.mentions("what is left", r.cloud.Snapshots(), "[slipway-production-final]")
	})
}

// TestRestoresAtAWS: an app gets a snapshot or a moment of its own database as a new one, and another app does not.
func TestRestoresAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		const db = "db: {type: rds-postgres}"
		with := func(name, options string) string { return name + ": {type: rds-postgres, options: {" + options + "}}" }
		succeeded(r, r.deploy("shop", atAWS(db)))
		id, at := r.nameAtAWS("db"), time.Now().UTC().Format(time.RFC3339)
		r.cloud.Snapshot(id, "monday")
		r.refusesAtAWS(with("b", "restoreTime: '"+at+"'"), "restoreTime needs restoreFrom")
		r.refusesAtAWS(with("b", "snapshot: monday, restoreFrom: db"), "keep one origin")
		r.mentions("too early", r.deploy("shop", atAWS(db, with("b", "restoreFrom: db, restoreTime: '1999-01-01T00:00:00Z'"))).Failure,
			"choose a restoreTime within the backups")
		succeeded(r, r.deploy("shop", atAWS(db, with("a", "snapshot: monday"), with("b", "restoreFrom: db, restoreTime: '"+at+"'"))))
		for name, want := range map[api.ResourceName]string{"a": "monday", "b": id + " at " + at} {
			made := r.nameAtAWS(name)
			r.mentions("origin", r.cloud.Origin(made), want)
			if got := r.variable("shop", strings.ToUpper(string(name))+"_PASS"); got != r.cloud.Password(made) || got == r.cloud.Password(id) {
				t.Errorf("%s has the password %s, and its process %s", name, r.cloud.Password(made), got)
			}
		}
		for _, options := range []string{"snapshot: monday", "restoreFrom: " + id} {
			r.mentions("another app", r.deploy("blog", atAWS(with("db", options))).Failure, "does not belong to app blog")
		}
		if r.cloud.Created() != 3 {
			t.Errorf("AWS has %q", r.cloud.Names())
		}
	})
}

// TestRefusedDeletions: a deletion that AWS refuses is an error and changes nothing, and its advice works.
func TestRefusedDeletions(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		both := atAWS("db: {type: rds-postgres}", "files: {type: s3}")
		succeeded(r, r.deploy("shop", both))
		id, url := r.nameAtAWS("db"), r.variable("shop", "FILES_URL")
		r.cloud.PutObjects()
		r.cloud.SetState(id, "stopped")
		time.Sleep(6 * time.Minute) // virtual: AWS was asked for its list
		info, err := r.Resource(r.ctx, "shop", "db")
		if err != nil || info.Status != "stopped" || !strings.Contains(info.Waiting, "aws rds start-db-instance") {
			t.Errorf("a stopped database: %+v, %v", info, err)
		}
		succeeded(r, r.deployAnyway("shop", manifest(1, "")))
		r.mentions("a bucket", r.DeleteResource(r.ctx, "shop", "files"), "was not deleted, and stays as it is: AWS refuses: BucketNotEmpty")
		r.mentions("stopped", r.DeleteResource(r.ctx, "shop", "db"), "it is stopped; start it")
		r.cloud.SetState(id, "incompatible-network")
		r.mentions("broken", r.DeleteResource(r.ctx, "shop", "db"), "--no-snapshot")
		r.cloud.Empty()
		time.Sleep(time.Hour) // virtual: nobody deletes it now
		r.mentions("afterwards", r.resources("shop"), "db detached, files detached")
		if changes := r.cloud.Changes(); len(changes) > 0 {
			t.Errorf("AWS got %q", changes)
		}
		succeeded(r, r.deployAnyway("shop", atAWS("files: {type: s3}")))
		r.mentions("back in the manifest", r.variable("shop", "FILES_URL"), url)
		r.must(nil, r.DeleteWithoutSnapshot(r.ctx, "shop", "db"))
		time.Sleep(10 * time.Minute) // virtual
		if slices.Contains(r.cloud.Names(), id) || len(r.cloud.Snapshots()) > 0 {
			t.Errorf("AWS has %q and %q", r.cloud.Names(), r.cloud.Snapshots())
		}
	})
}

// TestADatabaseThatNoNodeReaches: it is not ready, and no process starts, until a node can connect.
func TestADatabaseThatNoNodeReaches(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0") // the port is that of this test, but only at this address
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	closed, open := l.Addr().(*net.TCPAddr).Port, echo(t)
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.cloud.Run = func(i awsfake.Instance) (string, int) {
			if strings.Contains(i.ID, "blog") {
				return "127.0.0.1", open
			}
			return "127.0.0.2", closed
		}
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		r.mentions("closed", r.deploy("shop", atAWS("db: {type: rds-postgres}")).Failure, "no node can connect to 127.0.0.2:")
		r.mentions("closed", r.resources("shop"), "db starting")
		succeeded(r, r.deploy("blog", atAWS("db: {type: rds-postgres}")))
	})
}
