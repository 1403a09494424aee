package aws

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
)

// one is a rack with one resource, whose leader does not fail.
type one struct {
	*rack
	kind     string
	releases int
}

// withOne runs a test when a resource with options, "name=value name=value", is ready.
func withOne(t *testing.T, kind, options string, test func(o *one)) {
	virtual.Test(t, func(t *testing.T) {
		o := &one{rack: newRack(t, 1), kind: kind}
		o.honest = true
		o.deploy(options)
		test(o)
	})
}

// deploy puts a release into force, and lets AWS finish.
func (o *one) deploy(options string) {
	all := map[string]string{"type": o.kind}
	for _, word := range strings.Fields(options) {
		name, value, _ := strings.Cut(word, "=")
		all[name] = value
	}
	o.releases++
	o.release(api.ReleaseID(fmt.Sprint("R", o.releases)), map[api.ResourceName]map[string]string{"it": all})
	o.run(15 * time.Minute)
}

func (o *one) record() *state.ManagedResource {
	c, _ := o.View().Cloud()
	return &c.Resources[0]
}

// sent fails the test unless AWS got these calls to change, and the resource is ready with a problem that begins so.
func (o *one) sent(problem string, calls ...string) {
	o.t.Helper()
	if got := o.cloud.Changes(); !slices.Equal(got, calls) {
		o.t.Errorf("AWS got %q, want %q", got, calls)
	}
	if r := o.record(); r.Phase != managed.Ready || !strings.HasPrefix(r.Problem, problem) || problem == "" && r.Problem != "" {
		o.t.Errorf("it is %s with the problem %q, want %q", r.Phase, r.Problem, problem)
	}
}

const changedThere = "somebody has changed it at AWS"

// TestChangesOfOperatorsStay: a change of the manifest does not undo what somebody has set at AWS. Writing that into the
// manifest, as the rack advises, needs no call.
func TestChangesOfOperatorsStay(t *testing.T) {
	withOne(t, "rds-postgres", "class=db.t3.small", func(o *one) {
		o.cloud.Set(o.record().ID, map[string]string{"DBInstanceClass": "db.m6g.large", "MultiAZ": "true", "BackupRetentionPeriod": "35"})
		o.deploy("class=db.t3.small storage=30")
		o.sent(changedThere, "AllocatedStorage=30")
		o.deploy("class=db.m6g.large storage=30 durable=true backupRetentionPeriod=35")
		o.sent("")
	})
	withOne(t, "elasticache-redis", "version=7.0", func(o *one) {
		o.cloud.Set(o.record().ID, map[string]string{"CacheNodeType": "cache.m6g.large"})
		o.deploy("version=7.1")
		o.sent(changedThere, "EngineVersion=7.1")
		o.deploy("version=7.1 class=cache.m6g.large")
		o.sent("")
		o.deploy("version=7.1 class=cache.m6g.xlarge")
		o.sent("", "CacheNodeType=cache.m6g.xlarge")
	})
}

// TestRefusedChange: the record says what AWS refuses, and never takes it for accepted. Both ways out work: another
// manifest, and creating what is missing.
func TestRefusedChange(t *testing.T) {
	withOne(t, "rds-postgres", "", func(o *one) {
		before := maps.Clone(o.record().Options)
		o.deploy("parameterGroupName=tunned")
		const want = "not changed to parameterGroupName: tunned: AWS refuses: DBParameterGroupNotFound"
		if r := o.record(); !r.Refused() || !strings.HasPrefix(r.Problem, want) || time.Since(r.ProblemSince) < 14*time.Minute ||
			!maps.Equal(r.Options, before) || !r.Usable() {
			t.Errorf("after the refusal: %+v", r)
		}
		o.cloud.Changes()
		o.deploy("storage=50")
		o.sent("", "AllocatedStorage=50")
		o.deploy("storage=50 parameterGroupName=tuned")
		o.cloud.Changes()
		o.cloud.AddParameterGroup("tuned")
		o.run(10 * time.Minute)
		o.sent("the parameter group tuned takes full effect after a restart", "DBParameterGroupName=tuned")
	})
}

// TestFullDatabase: the size that the rack advises makes a full database work again, also if the manifest has other
// changes, which AWS refuses until then.
func TestFullDatabase(t *testing.T) {
	withOne(t, "rds-postgres", "storage=25", func(o *one) {
		o.cloud.SetState(o.record().ID, "storage-full")
		o.run(time.Minute)
		o.sent("its storage of 25 GB is full; write storage: 28 or more")
		o.deploy("storage=28 maxStorage=100")
		o.sent("", "AllocatedStorage=28", "MaxAllocatedStorage=100")
		o.cloud.Set(o.record().ID, map[string]string{"AllocatedStorage": "40"}) // as AWS does by itself now
		o.run(time.Minute)
		o.sent("")
	})
}

// TestStoppedDatabase: a change waits until the database runs, and the record says so.
func TestStoppedDatabase(t *testing.T) {
	withOne(t, "rds-postgres", "", func(o *one) {
		o.cloud.SetState(o.record().ID, "stopped")
		o.deploy("storage=30")
		o.sent("the change waits, because AWS takes none while it is stopped")
		o.cloud.SetState(o.record().ID, "")
		o.run(10 * time.Minute)
		o.sent("", "AllocatedStorage=30")
	})
}

// TestStorageAndRate: size and rate of the storage are sent in the forms that RDS accepts, and only if one changes.
func TestStorageAndRate(t *testing.T) {
	for _, c := range [][3]string{
		{"storage=100 iops=3000", "storage=100 iops=3000 backupRetentionPeriod=14", "BackupRetentionPeriod=14"},
		{"storage=100 iops=3000", "storage=100 iops=4000", "AllocatedStorage=100 Iops=4000"},
		{"storage=100 iops=3000", "storage=200 iops=3000", "AllocatedStorage=200 Iops=3000"},
		{"storage=100", "storage=500", "AllocatedStorage=500"},
		{"storage=400", "storage=500", "AllocatedStorage=500 Iops=12000"},
		{"storage=400", "storage=400 iops=15000", "AllocatedStorage=400 Iops=15000"},
		{"storage=100", "storage=100 iops=5000", "AllocatedStorage=100 Iops=5000 StorageType=io2"},
	} {
		withOne(t, "rds-postgres", c[0], func(o *one) {
			o.deploy(c[1])
			o.sent("", c[2])
		})
	}
}

// TestLostAnswerToAChange: AWS does not list the version of a cache, so the rack asks again, and takes the answer that
// there is nothing to change as a yes.
func TestLostAnswerToAChange(t *testing.T) {
	withOne(t, "elasticache-redis", "version=7.0", func(o *one) {
		end := time.Now().Add(time.Minute)
		o.cloud.SetFault(func(action string) awsfake.Fault {
			if action == "elasticache:ModifyReplicationGroup" && time.Now().Before(end) {
				return awsfake.Lost
			}
			return awsfake.None
		})
		o.deploy("version=7.1")
		o.sent("", "EngineVersion=7.1", "EngineVersion=7.1")
	})
}
