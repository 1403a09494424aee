package aws

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
	"slipway/internal/awsjson"
	"slipway/raftstore/state"
)

// fakeAccount is an account of the fake, in which time passes when the test says so.
type fakeAccount struct {
	*account
	cloud *awsfake.Cloud
	now   time.Time
}

func newAccount(t *testing.T) *fakeAccount {
	t.Helper()
	f := &fakeAccount{now: time.Unix(1e9, 0)}
	f.cloud = awsfake.New(func() time.Time { return f.now })
	at := managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey, Number: awsfake.Number,
		Subnets: []string{"subnet-00000001", "subnet-00000002"}, SecurityGroups: []string{"sg-00000001"}}
	var err error
	if f.account, err = open(t.Context(), at, "cluster", awsfake.SecretKey, f.cloud.Client()); err != nil {
		t.Fatal(err)
	}
	return f
}

// TestEveryKind: each type of resource is created once however often it is asked for, tells its address, can be changed
// and deleted, and needs only the rights that the rack asks for.
func TestEveryKind(t *testing.T) { virtual.Test(t, everyKind) }

func everyKind(t *testing.T) {
	f := newAccount(t)
	f.cloud.Fault = func(action string) awsfake.Fault { // while the rack waits for a file system
		if strings.HasPrefix(action, "elasticfilesystem:") {
			f.now = f.now.Add(30 * time.Second)
		}
		return awsfake.None
	}
	changes := map[string]map[string]string{
		"rds-postgres": {"storage": "40", "durable": "true", "version": "17"}, "elasticache-redis": {"class": "cache.t3.small"},
		"sqs": {"delaySeconds": "5"}, "s3": {"versioning": "true"}, "elasticache-memcached": {"version": "1.6.22"}, "sns": {},
		"efs": {"automaticBackups": "false"},
	}
	for i, k := range managed.Kinds() {
		id := managed.NewID("shop", api.ResourceName(k.Type), uint64(i)<<20)
		r := &state.ManagedResource{Resource: managed.Resource{ID: id, App: "shop", Name: "it", Type: k.Type,
			Options: k.WithDefaults(nil), Snapshot: id + "-final"}}
		if older := map[string]string{"rds-postgres": "16", "elasticache-memcached": "1.6.17"}[k.Type]; older != "" {
			r.Options["version"] = older
		}
		if k.Service == managed.Buckets {
			r.Options[managed.Versioning] = "false"
		}
		s := f.services[k.Service]
		must := func(what string, err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%s %s: %v", what, k.Type, explain(err, f.Account))
			}
		}
		password := ""
		if k.HasPassword(r.Options) {
			password = "0123456789abcdef"
		}
		must("create", s.Create(t.Context(), r, password))
		f.now = f.now.Add(time.Hour)
		must("create again", s.Create(t.Context(), r, password))
		f.now = f.now.Add(time.Hour)
		all, err := s.List(t.Context())
		must("list", err)
		if one := all[id]; !one.Usable || one.Foreign || !strings.HasPrefix(one.Address, k.Scheme) || !strings.Contains(one.Address, id) && k.Service != managed.Files {
			t.Errorf("%s is listed as %+v", k.Type, one)
		}
		r.Address = all[id].Address
		for range 3 { // a user can have two keys
			if b, isBucket := s.(*buckets); isBucket {
				_, err := b.grant(t.Context(), id)
				must("grant", err)
			}
		}
		if r.Options = changes[k.Type]; r.Options != nil {
			must("change", s.Change(t.Context(), r))
		}
		if k.Service == managed.Topics {
			f.redirect(t, r)
		}
		f.now = f.now.Add(time.Hour)
		must("delete", s.Delete(t.Context(), r))
		f.now = f.now.Add(time.Hour)
		must("delete again", s.Delete(t.Context(), r))
		if all, err = s.List(t.Context()); err != nil || len(all) != 0 {
			t.Errorf("%s is still there: %+v, %v", k.Type, all, err)
		}
	}
	f.cloud.SetValue("ssm:/slipway/shop/a", "a")
	f.cloud.SetValue("secret:slipway/shop/a", "a")
	for _, text := range []string{"@ssm:/slipway/shop/a", "@secret:slipway/shop/a"} {
		if value, err := f.value(t.Context(), text); value != "a" {
			t.Errorf("%s is %q: %v", text, value, err)
		}
	}
	f.restoreBoth(t)
	if err := f.checkNetwork(t.Context()); err != nil {
		t.Error(err)
	}
	rights(t, f.cloud, false)
}

// restoreBoth begins to restore a snapshot and a point in time.
func (f *fakeAccount) restoreBoth(t *testing.T) {
	f.cloud.AddDatabase("old", "postgres", "")
	f.cloud.Snapshot("old", "monday")
	for option, name := range map[string]string{managed.Snapshot: "monday", managed.RestoreFrom: "old"} {
		f.cloud.Tag(name, managed.TagImport, "shop")
		r := &state.ManagedResource{Resource: managed.Resource{ID: "slipway-" + name, App: "shop", Type: "rds-postgres",
			Options: map[string]string{option: name}}}
		if err := f.services[managed.RDS].Create(t.Context(), r, ""); !errors.Is(err, errNotYet) {
			t.Errorf("%s: %v", option, err)
		}
	}
}

// TestNewAccounts: what AWS refuses in a new account is not blamed on wrong options.
func TestNewAccounts(t *testing.T) {
	f := newAccount(t)
	k, _ := managed.KindOf("rds-postgres", "")
	db := &state.ManagedResource{Resource: managed.Resource{ID: "slipway-a", Type: k.Type, Options: k.WithDefaults(nil)}}
	says := func(want string) {
		t.Helper()
		got := fmt.Sprint(explain(f.services[managed.RDS].Create(t.Context(), db, "0123456789abcdef"), f.Account))
		if !strings.Contains(got, want) || strings.Contains(got, "correct the options") {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
	f.cloud.Young, f.cloud.Free = true, true
	says("give the keys the rights that `slipway rack aws policy` prints")
	f.cloud.Young = false
	says("write backupRetentionPeriod: 1")
	db.Options["backupRetentionPeriod"] = "1"
	says("<nil>")
}

// TestTheNetworkIsChecked: settings are refused if AWS could make no database with them. Keys that may not look pass.
func TestTheNetworkIsChecked(t *testing.T) {
	cloud := awsfake.New(time.Now)
	says := func(subnets, group, want string) {
		t.Helper()
		at := managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey, SecurityGroups: []string{"sg-0000000" + group}}
		for _, n := range subnets {
			at.Subnets = append(at.Subnets, "subnet-0000000"+string(n))
		}
		if _, err := (Config{Client: cloud.Client()}).Number(t.Context(), at, awsfake.SecretKey); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
	says("12", "1", "<nil>")
	says("19", "1", "AWS has no subnet subnet-00000009 in eu-west-1")
	says("12", "9", "AWS has no security group sg-00000009")
	says("12", "2", "subnet-00000001 is in vpc-1, but sg-00000002 is in vpc-2")
	says("34", "2", "all subnets are in the zone eu-west-1a")
	cloud.Fault = func(action string) awsfake.Fault {
		return map[string]awsfake.Fault{"ec2:DescribeSecurityGroups": awsfake.Denied}[action]
	}
	says("12", "9", "<nil>")
}

// TestEncryptedCacheInTheDefaultNetwork: AWS wants a group of subnets for it there too.
func TestEncryptedCacheInTheDefaultNetwork(t *testing.T) {
	f := newAccount(t)
	f.Subnets = nil
	k, _ := managed.KindOf("elasticache-valkey", "")
	r := &state.ManagedResource{Resource: managed.Resource{ID: "slipway-a", Type: k.Type,
		Options: k.WithDefaults(map[string]string{"encrypted": "true"})}}
	if err := f.services[k.Service].Create(t.Context(), r, "0123456789abcdef"); err != nil || f.cloud.Created() != 1 {
		t.Error(err)
	}
}

// TestPartitions: regions outside the usual partition have ARNs and domains of their own.
func TestPartitions(t *testing.T) {
	for region, want := range map[string][2]string{
		"eu-west-1": {"aws", "amazonaws.com"}, "us-gov-west-1": {"aws-us-gov", "amazonaws.com"},
		"cn-north-1": {"aws-cn", "amazonaws.com.cn"}, "eusc-de-east-1": {"aws-eusc", "amazonaws.eu"},
	} {
		for _, s := range managed.LeastPolicyIn(region).Statement {
			for _, arn := range s.Resource {
				if arn != "*" && (!strings.HasPrefix(arn, "arn:"+want[0]+":") || strings.Contains(arn, ":*:*:*:")) {
					t.Errorf("%s: %s", region, arn)
				}
			}
		}
		if got := awsjson.Domain(region); got != want[1] {
			t.Errorf("%s has the domain %s", region, got)
		}
	}
}

// redirect makes a topic send to one queue and then to another too, and deletes both.
func (f *fakeAccount) redirect(t *testing.T, topic *state.ManagedResource) {
	t.Helper()
	names := []string{"slipway-shop-a", "slipway-shop-b"}
	for i, id := range names {
		queue := &state.ManagedResource{Resource: managed.Resource{ID: id, Type: "sqs"}}
		defer func() { _ = f.services[managed.Queues].Delete(t.Context(), queue) }() // the next kind lists what is left
		topic.Options["queue"] = id
		err := f.services[managed.Queues].Create(t.Context(), queue, "")
		if err == nil {
			err = f.services[managed.Topics].Change(t.Context(), topic)
		}
		if got := f.cloud.Publish(topic.ID); err != nil || !slices.Equal(got, names[:i+1]) {
			t.Errorf("the topic sends to %q, want %q: %v", got, names[:i+1], err)
		}
	}
}

// rights fails the test unless the policy has just the rights that were needed, for groups of machines or for the rest.
func rights(t *testing.T, c *awsfake.Cloud, groups bool) {
	t.Helper()
	var allowed []string
	for _, s := range managed.LeastPolicyIn("").Statement {
		for _, action := range s.Action {
			service, _, _ := strings.Cut(action, ":")
			if slices.Contains([]string{"autoscaling", "elasticloadbalancing"}, service) == groups &&
				action != "iam:CreateServiceLinkedRole" && // AWS calls that
				service != "ecr" { // not for a resource; TestECRAtMoto makes that call
				allowed = append(allowed, action)
			}
		}
	}
	slices.Sort(allowed)
	if needed := slices.Sorted(maps.Keys(c.Calls())); !slices.Equal(needed, slices.Compact(allowed)) {
		t.Errorf("the calls need  %q\nthe policy has %q", needed, allowed)
	}
}

// TestChangesOfADatabase: a change that waits for its time counts as done.
func TestChangesOfADatabase(t *testing.T) {
	f := newAccount(t)
	k, _ := managed.KindOf("postgres", "aws")
	r := &state.ManagedResource{Resource: managed.Resource{ID: "slipway-shop-db-a", Type: k.Type, Options: k.WithDefaults(map[string]string{"version": "16"})}}
	s := f.services[k.Service]
	if err := s.Create(t.Context(), r, "0123456789abcdef"); err != nil {
		t.Fatal(err)
	}
	f.now = f.now.Add(time.Hour)
	r.Options = map[string]string{"class": "db.t3.small"}
	if err := s.Change(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	all, err := s.List(t.Context())
	if one := all[r.ID]; err != nil || one.Usable || one.Options["class"] != "db.t3.small" || one.Options["version"] != "16.4" {
		t.Errorf("while it changes: %+v, %v", one, err)
	}
}

// TestAdoption: the rack was restored from a backup without the record of a database. The database is the same, with the
// password of the new record.
func TestAdoption(t *testing.T) {
	f := newAccount(t)
	k, _ := managed.KindOf("rds-mysql", "")
	r := &state.ManagedResource{Born: f.now, Resource: managed.Resource{ID: "slipway-shop-db-a", App: "shop", Name: "db", Type: k.Type, Options: k.WithDefaults(nil)}}
	s := f.services[k.Service]
	if err := s.Create(t.Context(), r, "0123456789abcdef"); err != nil {
		t.Fatal(err)
	}
	f.now = f.now.Add(time.Hour)
	all, err := s.List(t.Context())
	if err != nil || all[r.ID].Holder != r.Holder() {
		t.Fatalf("the holder is %q, want %q: %v", all[r.ID].Holder, r.Holder(), err)
	}
	r.Adopted = true
	if err := s.Create(t.Context(), r, "another-another"); err != nil || f.cloud.Password(r.ID) != "another-another" {
		t.Errorf("its password is %s: %v", f.cloud.Password(r.ID), err)
	}
	f.rack = "other cluster"
	if err := s.Create(t.Context(), r, "0123456789abcdef"); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("another rack gets it too: %v", err)
	}
}

// TestKeysOfTheServer: without keys in the settings, the SDK finds those of the server.
func TestKeysOfTheServer(t *testing.T) {
	none := filepath.Join(t.TempDir(), "none")
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": awsfake.AccessKey, "AWS_SECRET_ACCESS_KEY": awsfake.SecretKey, "AWS_SESSION_TOKEN": "", "AWS_PROFILE": "", "AWS_CA_BUNDLE": "",
		"AWS_CONFIG_FILE": none, "AWS_SHARED_CREDENTIALS_FILE": none, "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	c := Config{Client: awsfake.New(time.Now).Client()}
	if n, err := c.Number(t.Context(), managed.Account{Region: awsfake.Region}, ""); err != nil || n != awsfake.Number {
		t.Errorf("account %q: %v", n, err)
	}
}

// TestRefusals: an error says what AWS refuses, the request, and what to do next.
func TestRefusals(t *testing.T) {
	f := newAccount(t)
	db := &state.ManagedResource{Resource: managed.Resource{ID: "slipway-shop-db-a", Type: "rds-postgres", Options: map[string]string{"class": "db.t3.micro", "storage": "20"}}}
	for _, test := range []struct {
		name  string
		set   func()
		wants string
	}{
		{"denied", func() { f.cloud.Fault = always(awsfake.Denied) }, "not authorized to perform: rds:CreateDBSubnetGroup; the keys may not do this; give them the rights that `slipway rack aws policy` prints (request "},
		{"expired", func() { f.cloud.Fault = always(awsfake.Expired) }, "the keys have expired; set new ones: slipway rack aws set (request "},
		{"throttled", func() { f.cloud.Fault = always(awsfake.Throttle) }, "AWS gets too many calls; the rack tries again (request "},
		{"lost", func() { f.cloud.Fault = always(awsfake.Lost) }, "AWS cannot be asked in eu-west-1: connection reset by peer; the rack tries again"},
		{"quota", func() { f.cloud.Fault, f.cloud.Quota = nil, 1 }, "the account has reached its quota; raise it in the console of AWS"},
	} {
		virtual.Test(t, func(t *testing.T) { // the SDK tries again after a while
			if test.name == "quota" {
				f.cloud.Fault = nil
				other := *db
				other.ID = "slipway-shop-other-a"
				if err := f.services[managed.RDS].Create(t.Context(), &other, "0123456789abcdef"); err != nil {
					t.Fatal(err)
				}
			}
			test.set()
			err := explain(f.services[managed.RDS].Create(t.Context(), db, "0123456789abcdef"), f.Account)
			if err == nil || !strings.Contains(err.Error(), test.wants) {
				t.Errorf("%s: %v\nwant %s", test.name, err, test.wants)
			}
		})
	}
}

func always(f awsfake.Fault) func(string) awsfake.Fault {
	return func(string) awsfake.Fault { return f }
}
