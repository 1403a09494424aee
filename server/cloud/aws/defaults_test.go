package aws

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// has fails the test unless the resource has some values at AWS: "Name=value Name=value".
func (o *one) has(values string) {
	o.t.Helper()
	for word := range strings.FieldsSeq(values) {
		name, want, _ := strings.Cut(word, "=")
		if got := o.cloud.Value(o.record().ID, name); got != want {
			o.t.Errorf("%s has %s=%s, want %s", o.kind, name, got, want)
		}
	}
}

// notes fails the test unless the resource has one note with each of some texts, and no others.
func (o *one) notes(wants ...string) {
	o.t.Helper()
	got := o.record().Notes(nil)
	if !slices.EqualFunc(got, wants, strings.Contains) {
		o.t.Errorf("%s has the notes %q, want %q", o.kind, got, wants)
	}
}

// lacksBackups checks which option would turn on the backups that nobody has declined; "" for none.
func (o *one) lacksBackups(want string) {
	o.t.Helper()
	if got, _ := o.record().NoBackups(nil); got != want {
		o.t.Errorf("%s lacks the option %q, want %q", o.kind, got, want)
	}
}

// TestNothingIsLeftToAWS: a resource without options gets what the rack promises, although the defaults of AWS differ.
func TestNothingIsLeftToAWS(t *testing.T) {
	const extended = " EngineLifecycleSupport=open-source-rds-extended-support"
	const database = " BackupRetentionPeriod=7 StorageEncrypted=true PubliclyAccessible=false AutoMinorVersionUpgrade=true"
	const cache = " SnapshotRetentionLimit=7 maxmemory-policy=noeviction TransitEncryptionEnabled=true"
	for kind, values := range map[string]string{
		"rds-postgres": "EngineVersion=18.1" + database + extended, "rds-mysql": "EngineVersion=8.4.3" + database + extended,
		"rds-mariadb": "EngineVersion=11.4.3" + database, "elasticache-redis": "EngineVersion=7.1" + cache,
		"elasticache-valkey": "EngineVersion=9.0" + cache, "elasticache-memcached": "EngineVersion=1.6.22",
		"efs": "Backup=ENABLED",
	} {
		withOne(t, kind, "", func(o *one) {
			o.has(values)
			o.lacksBackups("")
			o.sent("")
		})
	}
}

// TestDefaultsCanBeChanged: each value can be chosen for a new resource, and be changed later.
func TestDefaultsCanBeChanged(t *testing.T) {
	withOne(t, "elasticache-valkey", "version=7.2 backupRetentionPeriod=0 maxmemoryPolicy=allkeys-lru", func(o *one) {
		o.has("SnapshotRetentionLimit=0 maxmemory-policy=allkeys-lru")
		o.deploy("version=8.1") // needs a parameter group of another family
		o.has("EngineVersion=8.1 maxmemory-policy=allkeys-lru")
		o.deploy("version=8.2 backupRetentionPeriod=3 maxmemoryPolicy=volatile-lru")
		o.has("EngineVersion=8.2 SnapshotRetentionLimit=3 maxmemory-policy=volatile-lru")
		o.cloud.Changes()
		o.deploy("version=9.0 backupRetentionPeriod=5")
		o.sent("", "EngineVersion=9.0 SnapshotRetentionLimit=5")
	})
	withOne(t, "rds-mysql", "extendedSupport=false", func(o *one) {
		o.has("EngineLifecycleSupport=open-source-rds-extended-support-disabled")
		o.deploy("extendedSupport=true")
		o.sent("", "EngineLifecycleSupport=open-source-rds-extended-support")
	})
	withOne(t, "efs", "", func(o *one) {
		o.deploy("automaticBackups=false")
		o.has("Backup=DISABLED")
		o.sent("")
	})
}

// TestTheParametersOfAnOperatorStay: the rack does not replace a parameter group that it has not created.
func TestTheParametersOfAnOperatorStay(t *testing.T) {
	withOne(t, "elasticache-redis", "", func(o *one) {
		o.cloud.Set(o.record().ID, map[string]string{"CacheParameterGroupName": "tuned"})
		o.deploy("maxmemoryPolicy=allkeys-lru")
		o.has("CacheParameterGroupName=tuned")
		if r := o.record(); !r.Refused() || !strings.Contains(r.Problem, "set maxmemory-policy in that group") {
			t.Errorf("%+v", r)
		}
	})
}

// oldPolicy denies the actions that the policy of 0.4.0 does not have.
func oldPolicy(action string) awsfake.Fault {
	if strings.HasSuffix(action, "CacheParameterGroup") || strings.HasSuffix(action, "BackupPolicy") {
		return awsfake.Denied
	}
	return awsfake.None
}

// withOld runs a test after an upgrade, with a resource that 0.4.0 has created.
func withOld(t *testing.T, kind string, policy func(string) awsfake.Fault, test func(o *one)) {
	virtual.Test(t, func(t *testing.T) {
		o := &one{rack: newRackWith(t, 1, statetest.Options{PreviousFormat: true}), kind: kind}
		o.honest, o.cloud.Fault = true, policy
		k, _ := managed.KindOf(kind, "")
		options := k.WithDefaults(nil)
		for _, later := range []string{"version", managed.Eviction, managed.FileBackups, managed.ExtendedSupport} {
			delete(options, later)
		}
		if k.Service == managed.Cache {
			delete(options, managed.BackupDays)
			options["encrypted"] = "false"
		}
		a, _ := o.View().App("shop")
		r := &state.ManagedResource{Born: a.Created, Spare: true, // so it is created before a release asks for it
			Resource: managed.Resource{App: "shop", Name: "it", Type: kind, Options: options}}
		if k.HasPassword(options) {
			r.Sealed = []byte("0123456789abcdef")
		}
		o.Must(state.MoveResource{ID: "slipway-shop-it-a", To: managed.Creating, New: r})
		o.run(15 * time.Minute)
		o.FinishUpgrade()
		o.deploy("")
		o.sent("")
		test(o)
	})
}

// TestOldResourcesStayAsTheyAre: an upgrade and a deployment change nothing at AWS. Notes say what differs, and following
// them works.
func TestOldResourcesStayAsTheyAre(t *testing.T) {
	withOld(t, "elasticache-valkey", nil, func(o *one) {
		o.has("EngineVersion=9.0 SnapshotRetentionLimit=0 maxmemory-policy=volatile-lru")
		o.lacksBackups(managed.BackupDays)
		o.notes("write maxmemoryPolicy: noeviction")
		address := o.record().Address
		o.deploy("backupRetentionPeriod=7 maxmemoryPolicy=noeviction")
		o.has("EngineVersion=9.0 SnapshotRetentionLimit=7 maxmemory-policy=noeviction")
		o.notes()
		o.lacksBackups("")
		if r := o.record(); r.Address != address || r.Problem != "" || o.cloud.Created() != 1 {
			t.Errorf("after opting in: %+v", r)
		}
	})
	withOld(t, "elasticache-redis", oldPolicy, func(o *one) {
		o.cloud.Set(o.record().ID, map[string]string{"SnapshotRetentionLimit": "3"}) // an operator has seen to it
		o.run(time.Minute)
		o.notes("or volatile-lru to keep it")
		o.deploy("maxmemoryPolicy=volatile-lru")
		o.sent("")
		o.notes()
	})
	withOld(t, "rds-mariadb", oldPolicy, func(o *one) {
		o.notes(`write version: "11.8"`, "without TLS")
		o.deploy("version=11.8")
		o.sent("")
		o.has("EngineVersion=11.8.3")
	})
	withOld(t, "efs", nil, func(o *one) {
		o.lacksBackups(managed.FileBackups)
		o.deploy("automaticBackups=true")
		o.has("Backup=ENABLED")
		o.lacksBackups("")
	})
}

// TestThePolicyOfAnOlderVersion: what needs a new action names it, and both ways out work. All else goes on.
func TestThePolicyOfAnOlderVersion(t *testing.T) {
	names := func(o *one, action string) {
		t.Helper()
		if problem := o.record().Problem; !strings.Contains(problem, "does not allow "+action) {
			t.Errorf("the problem is %q, want %s", problem, action)
		}
	}
	for _, updates := range []bool{false, true} {
		virtual.Test(t, func(t *testing.T) {
			o := &one{rack: newRack(t, 1), kind: "elasticache-redis"}
			o.honest, o.cloud.Fault = true, oldPolicy
			o.deploy("")
			names(o, "elasticache:CreateCacheParameterGroup")
			policy := managed.EvictionAtAWS
			if updates {
				policy = "noeviction"
				o.cloud.SetFault(nil)
			}
			o.deploy("maxmemoryPolicy=" + policy)
			o.sent("")
			o.has(fmt.Sprint("SnapshotRetentionLimit=7 maxmemory-policy=", policy))
		})
	}
	withOld(t, "efs", oldPolicy, func(o *one) {
		o.lacksBackups(managed.FileBackups)
		o.deploy("automaticBackups=true")
		names(o, "elasticfilesystem:PutBackupPolicy")
	})
}

func TestAPostponedDeletionHappens(t *testing.T) {
	withOne(t, "efs", "", func(o *one) {
		o.release("R9", nil)
		o.Must(state.MoveResource{ID: o.record().ID, From: managed.Ready, To: managed.Deleting,
			Until: time.Now().Add(time.Hour)})
		o.run(50 * time.Minute)
		before := o.cloud.Names()
		o.run(30 * time.Minute)
		if after := o.cloud.Names(); len(before) != 1 || len(after) != 0 {
			t.Errorf("AWS has %q before the time, and %q after it", before, after)
		}
	})
}
