package aws

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/rds"
	"github.com/aws/aws-sdk-go-v2/service/rds/types"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// atMoto is a rack whose account is at moto. For its leader, a minute passes in a second.
type atMoto struct {
	*rack
	operator *account
	rds      *rds.Client
}

func startAtMoto(t *testing.T) *atMoto {
	at := managed.Account{Region: awsfake.Region, Endpoint: awsfake.Moto(t), AccessKey: awsfake.AccessKey}
	m := &atMoto{rack: newRack(t, 1)}
	m.honest = true
	var err error
	if m.operator, err = open(t.Context(), at, "", awsfake.SecretKey, nil); err == nil {
		at.Subnets, err = m.operator.defaultSubnets(t.Context())
	}
	m.must(nil, err)
	m.rds = rds.NewFromConfig(m.operator.config)
	began := time.Now()
	m.now = func() time.Time { return began.Add(60 * time.Since(began)) }
	cfg := Config{Store: m, Secrets: plain{}, NewPassword: func() string { return "0123456789abcdef0123456789abcdef" },
		Rand: m.random, Now: m.now, Log: slog.New(slog.DiscardHandler)}
	at.Number, err = cfg.Number(t.Context(), at, awsfake.SecretKey)
	m.must(nil, err)
	m.Must(state.SetAccount{Account: at, Secret: []byte(awsfake.SecretKey)})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- Run(ctx, cfg) }()
	t.Cleanup(func() { cancel(); m.must(nil, <-ended) })
	return m
}

func (m *atMoto) must(_ any, err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *atMoto) record(name api.ResourceName) *state.ManagedResource {
	a, _ := m.View().App("shop")
	c, _ := m.View().Cloud()
	return c.Find(a, name)
}

// await waits until something holds for the records of some resources.
func (m *atMoto) await(names string, holds func(*state.ManagedResource) bool) {
	m.t.Helper()
	end := time.Now().Add(3 * time.Minute)
	for name := range strings.FieldsSeq(names) {
		for !holds(m.record(api.ResourceName(name))) {
			if time.Now().After(end) {
				m.t.Fatalf("%s is %+v", name, m.record(api.ResourceName(name)))
			}
			time.Sleep(100 * time.Millisecond) // until the next look
		}
	}
}

func (m *atMoto) remove(names string) {
	for name := range strings.FieldsSeq(names) {
		r := m.record(api.ResourceName(name))
		m.Must(state.MoveResource{ID: r.ID, From: r.Phase, To: managed.Deleting, Snapshot: "slipway-" + name + "-final"})
	}
}

// TestAtMoto: an emulator that others wrote accepts what the rack sends to create, change, restore, take over and delete.
// It has no endpoints for memcached and no parameter groups for caches, and never finishes deleting a cache.
func TestAtMoto(t *testing.T) {
	need.Long(t)
	m, ctx := startAtMoto(t), t.Context()
	ready := func(r *state.ManagedResource) bool { return r.Usable() && r.Phase == managed.Ready }
	all := map[api.ResourceName]map[string]string{
		"db": {"type": "rds-postgres"}, "stock": {"type": "rds-mysql"}, "cache": {"type": "elasticache-redis"},
		"sessions": {"type": "elasticache-valkey", "encrypted": "true"}, "files": {"type": "s3"}, "jobs": {"type": "sqs"},
		"news": {"type": "sns", "queue": "jobs"}, "shared": {"type": "efs"},
	}
	m.release("R1", all)
	m.await("db stock cache sessions files jobs news shared", ready)

	m.await("db", func(r *state.ManagedResource) bool { return r.Observed["version"] == "18" })
	m.await("cache", func(r *state.ManagedResource) bool { return r.Observed[managed.BackupDays] == "7" })
	m.await("shared", func(r *state.ManagedResource) bool { return r.Observed[managed.FileBackups] == "true" })

	id := m.record("db").ID
	m.must(m.rds.ModifyDBInstance(ctx, &rds.ModifyDBInstanceInput{DBInstanceIdentifier: &id, DBInstanceClass: aws.String("db.m6g.large")}))
	tags := []types.Tag{{Key: aws.String(managed.TagImport), Value: aws.String("shop")}}
	m.must(m.rds.CreateDBSnapshot(ctx, &rds.CreateDBSnapshotInput{DBInstanceIdentifier: &id, DBSnapshotIdentifier: aws.String("monday"), Tags: tags}))
	m.must(m.rds.CreateDBInstance(ctx, &rds.CreateDBInstanceInput{DBInstanceIdentifier: aws.String("production"), Tags: tags,
		Engine: aws.String("postgres"), DBInstanceClass: aws.String("db.t3.small"), MasterUsername: aws.String("admin"),
		MasterUserPassword: aws.String("made-up-secret"), DBName: aws.String("store")}))
	m.release("R2", map[api.ResourceName]map[string]string{
		"db": {"type": "rds-postgres", "storage": "30"}, "a": {"type": "rds-postgres", "snapshot": "monday"},
		"b": {"type": "rds-postgres", "restoreFrom": "db"}, "c": {"type": "rds-postgres", "import": "production"},
	})
	m.await("a b c", ready)
	m.await("db", func(r *state.ManagedResource) bool { return ready(r) && r.Options["storage"] == "30" })
	found, err := m.rds.DescribeDBInstances(ctx, &rds.DescribeDBInstancesInput{DBInstanceIdentifier: &id})
	m.must(nil, err)
	if got := databaseOptions(&found.DBInstances[0]); got["class"] != "db.m6g.large" || got["storage"] != "30" {
		t.Errorf("after the change: %v", got)
	}
	if got := m.record("c").Address; !strings.HasPrefix(got, "postgres://admin@production.") || !strings.Contains(got, "/store?") {
		t.Errorf("the imported one is at %s", got)
	}

	m.release("R3", nil)
	bucket, objects := m.record("files").ID, m.operator.services[managed.Buckets].(*buckets).api
	m.must(objects.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("a")}))
	m.remove("files")
	m.await("files", func(r *state.ManagedResource) bool { return ready(r) && strings.Contains(r.Kept, "BucketNotEmpty") })
	m.must(objects.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: aws.String("a")}))
	m.remove("a b c db stock files jobs news shared cache")
	m.await("a b c db stock files jobs news shared", func(r *state.ManagedResource) bool { return r == nil })
	m.await("cache", func(r *state.ManagedResource) bool { return r == nil || r.Accepted })
	for _, name := range []string{"db", "c"} {
		m.must(m.rds.DescribeDBSnapshots(ctx, &rds.DescribeDBSnapshotsInput{DBSnapshotIdentifier: aws.String(fmt.Sprintf("slipway-%s-final", name))}))
	}
}
