package bubble

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/awsfake"
)

// idAtAWS returns the name at AWS of a resource of the app shop.
func (r *rack) idAtAWS(name api.ResourceName) string {
	r.t.Helper()
	info, err := r.Resource(r.ctx, "shop", name)
	r.must(nil, err)
	return info.AWS
}

// lossAtAWS returns what slipway rack risks says about the data of a resource of the app shop.
func (r *rack) lossAtAWS(name string) string {
	r.t.Helper()
	all, err := r.Risks(r.ctx)
	r.must(nil, err)
	for _, risk := range all {
		if risk.Kind == "aws" && risk.Name == "shop/"+name {
			return fmt.Sprintf("%s: %s", risk.Data[0].Loses, risk.Data[0].Why)
		}
	}
	return "no row"
}

// notesOfShop returns the notes of the active release of the app shop.
func (r *rack) notesOfShop() []string {
	r.t.Helper()
	release, err := r.Release(r.ctx, "shop", "")
	r.must(nil, err)
	return release.Notes
}

// TestPlainTypesAtAWS: with AWS as the default place, plain types keep their versions, their backups and their eviction
// policy. The deployment says what differs, and risks follows what AWS really has.
func TestPlainTypesAtAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		byDefault := account
		byDefault.Default = true
		r.must(r.SetAWS(r.ctx, byDefault, awsfake.SecretKey))
		code, said := r.follow(atAWS("queue: {type: redis}", `pinned: {type: redis, options: {version: "7.2"}}`,
			"maria: {type: mariadb}", `old: {type: mysql, options: {version: "8.0"}}`, "database: {type: postgres}",
			"files: {type: s3}", "safe: {type: valkey, options: {durable: true}}"))
		if code != 0 {
			t.Fatalf("exit code %d: %s", code, said)
		}
		for name, values := range map[api.ResourceName]string{
			"queue":  "EngineVersion=7.1 SnapshotRetentionLimit=7 maxmemory-policy=noeviction",
			"pinned": "EngineVersion=7.1", "maria": "EngineVersion=11.4.3", "old": "EngineVersion=8.0.39",
			"database": "EngineVersion=18.1",
		} {
			for word := range strings.FieldsSeq(values) {
				key, want, _ := strings.Cut(word, "=")
				if got := r.cloud.Value(r.idAtAWS(name), key); got != want {
					t.Errorf("%s has %s=%s, want %s", name, key, got, want)
				}
			}
		}
		notes := r.notesOfShop()
		r.mentions("the notes", notes, "resource queue: it runs at ElastiCache")
		r.mentions("the notes", notes, "resource pinned: ElastiCache has no Redis after 7.1")
		r.mentions("the notes", notes, "resource old: standard support for mysql 8.0")

		r.mentions("a new cache", r.lossAtAWS("queue"), "all: it has one node, and AWS may not have taken its first")
		r.mentions("a cache with a replica", r.lossAtAWS("safe"), "seconds: its replicas")
		r.mentions("a database", r.lossAtAWS("database"), "since: AWS backs up its transaction log")
		r.mentions("a bucket", r.lossAtAWS("files"), "no row")

		r.cloud.Set(r.idAtAWS("queue"), map[string]string{"SnapshotRetentionLimit": "0"})
		r.cloud.Set(r.idAtAWS("maria"), map[string]string{"BackupRetentionPeriod": "0"})
		r.cloud.Set(r.idAtAWS("database"), map[string]string{"MultiAZ": "true", "EngineVersion": "19.0"})
		time.Sleep(6 * time.Minute) // virtual
		r.mentions("a cache without snapshots", r.lossAtAWS("queue"), "all: it has one node, and AWS takes no snapshots")
		r.mentions("a database without backups", r.lossAtAWS("maria"), "all: AWS takes no backups")
		r.mentions("a database with a standby", r.lossAtAWS("database"), "nothing: its standby")
		at, err := r.AWS(r.ctx)
		r.must(nil, err)
		r.mentions("the notes of the account", at.Notes, "shop/database: AWS runs postgres 19.0")
		r.mentions("the notes", r.notesOfShop(), "resource database: AWS runs postgres 19.0")
	})
}
