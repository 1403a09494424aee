package bubble

import (
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/api/pools"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
)

// account is the account of the fake.
var account = managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey}

// atAWS returns a manifest whose service uses resources, one `name: {type: …}` a line.
func atAWS(resources ...string) string {
	text, names := "resources:\n", []string{}
	for _, r := range resources {
		name, _, _ := strings.Cut(r, ":")
		text, names = text+"  "+r+"\n", append(names, name)
	}
	return text + strings.Replace(bare(1, ""), "  web:\n", "  web:\n    resources: ["+strings.Join(names, ", ")+"]\n", 1)
}

// TestAWSHoldsWhatAnAppNeeds: a line in the manifest is enough for a database, a cache and a bucket. The deployment waits
// for AWS as long as that takes, and says so; then the processes get the same variables as for containers. Nothing is
// deleted unless somebody names it.
func TestAWSHoldsWhatAnAppNeeds(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		r.must(r.CreateApp(r.ctx, "shop"))
		began, said := time.Now(), make(chan string, 1)
		go func() {
			time.Sleep(3 * time.Minute) // virtual
			why, err := r.Why(r.ctx, "shop", "")
			text := ""
			for _, c := range why.Causes {
				text += c.Object + ": " + c.Text + "\n"
			}
			said <- text + map[bool]string{false: "no answer"}[err == nil]
		}()
		succeeded(r, r.deploy("shop", atAWS("db: {type: rds-postgres}", "cache: {type: redis, provider: aws, options: {encrypted: true}}", "files: {type: s3}")))
		if took := time.Since(began); took < 8*time.Minute || took > 11*time.Minute {
			t.Errorf("it took %s", took)
		}
		if why := <-said; !strings.Contains(why, "web: is waiting: db: AWS creates it, usually 7 to 9 minutes\n") {
			t.Errorf("meanwhile, why says:\n%s", why)
		}
		for name, begins := range map[string]string{"DB_URL": "postgres://app:", "CACHE_URL": "rediss://:", "FILES_URL": "s3://slipway-shop-files-", "DB_PORT": "5432", "DB_NAME": "app"} {
			if got := r.variable("shop", name); !strings.HasPrefix(got, begins) {
				t.Errorf("the process has %s=%q, want %s…", name, got, begins)
			}
		}
		if err := r.DeleteResource(r.ctx, "shop", "db"); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("a database in use can be deleted: %v", err)
		}

		succeeded(r, r.deployAnyway("shop", atAWS("cache: {type: redis, provider: aws, options: {encrypted: true}}")))
		time.Sleep(time.Hour) // virtual
		if got := r.resources("shop"); got != "cache running, db detached, files detached" {
			t.Errorf("after two have left the manifest: %s", got)
		}
		if err := r.RemoveAWS(r.ctx); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("the account can be removed: %v", err)
		}
		r.must(nil, r.DeleteResource(r.ctx, "shop", "db"))
		r.must(nil, r.DeleteApp(r.ctx, "shop"))
		time.Sleep(time.Hour) // virtual
		if got := r.resources("shop"); !strings.HasPrefix(got, "slipway-shop-cache-") || len(r.cloud.Names()) != 2 {
			t.Errorf("after the app was deleted: %s", got)
		}
		for _, id := range r.cloud.Names() {
			r.must(nil, r.DeleteResource(r.ctx, "shop", api.ResourceName(id)))
		}
		r.await("empty account", time.Hour, func() bool { return r.RemoveAWS(r.ctx) == nil })
		if left := r.cloud.Names(); len(left) > 0 {
			t.Errorf("AWS still has %q", left)
		}
	})
}

// TestAWSRefuses: if AWS refuses a resource, the deployment fails after a while with what AWS says. Without an account,
// nobody calls AWS.
func TestAWSRefuses(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("blog", bare(1, "resources:\n  db: {type: rds-postgres}\n")))
		if calls := r.cloud.Calls(); len(calls) > 0 {
			t.Errorf("without an account, AWS gets %v", calls)
		}
		if _, err := r.SetAWS(r.ctx, managed.Account{Region: awsfake.Region, AccessKey: "OTHER"}, "secret"); err == nil || !strings.Contains(err.Error(), "AWS does not know the keys") {
			t.Errorf("with wrong keys: %v", err)
		}
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		r.cloud.SetFault(func(action string) awsfake.Fault {
			if strings.HasPrefix(action, "rds:") { // not even the list
				return awsfake.Denied
			}
			return awsfake.None
		})
		d := r.deploy("shop", atAWS("db: {type: rds-postgres}"))
		if d.Status != api.DeployFailed || d.Failure == nil || !strings.Contains(d.Failure.Reason, "web waits for db: AWS refuses: AccessDenied") {
			t.Errorf("the deployment is %s: %+v", d.Status, d.Failure)
		}
	})
}

// resources describes the resources of an app, by name.
func (r *rack) resources(app api.AppName) string {
	r.t.Helper()
	list, err := r.Resources(r.ctx, app)
	if err != nil {
		r.t.Fatal(err)
	}
	var all []string
	for _, one := range list {
		all = append(all, string(one.Name)+" "+one.Status)
	}
	return strings.Join(all, ", ")
}

// variable returns a variable of the service web of an app.
func (r *rack) variable(app api.AppName, name string) string {
	r.t.Helper()
	var out strings.Builder
	if _, err := r.Exec(r.ctx, app, client.Exec{Service: "web", Command: []string{"print", name}},
		client.Streams{Out: &out}); err != nil {
		r.t.Fatal(err)
	}
	return out.String()
}

// TestAWSGivesMachines: a pool accepts an Auto Scaling group only if the rack can work with it, and then gets the
// machine that it lacks.
func TestAWSGivesMachines(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1"}, func(r *rack) {
		growth := pools.Growth{Min: 1, Max: 3, Provider: pools.AWS, Group: "slipway-web", Idle: time.Minute}
		set := func(want string) {
			t.Helper()
			_, err := r.SetPool(r.ctx, pools.Settings{Pool: api.Pool{Name: api.DefaultPool}, Growth: &growth})
			if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("the pool answers %v, want %q", err, want)
			}
		}
		set("the rack has no account at AWS; set it: slipway rack aws set")
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		set("AWS has no Auto Scaling group slipway-web in eu-west-1")
		group := awsfake.Group{Name: "slipway-web", Min: 2, Max: 3, Desired: 2, Weight: "2", Zones: []string{"eu-west-1a", "eu-west-1b"}}
		for _, step := range []struct {
			want string
			next func()
		}{
			{"use one that counts machines", func() { group.Weight = "" }},
			{"keeps at least 2 machines, and pool default may have 1", func() { group.Min = 0 }},
			{"--scaling-processes AZRebalance", func() { group.Suspended = []string{"AZRebalance"} }},
			{"is not a node; the rack would end it", func() { group.Desired = 0 }},
		} {
			r.cloud.SetGroup(group)
			set(step.want)
			step.next()
		}
		r.cloud.SetGroup(group)
		time.Sleep(time.Minute) // virtual: AWS ends the machines
		growth.Min = 2
		set("")
		time.Sleep(time.Minute) // virtual
		if n := len(r.cloud.Machines()); n != 1 {
			all, err := r.DescribePools(r.ctx)
			t.Errorf("AWS was not asked for a machine: %+v, %v", all, err)
		}
	})
}

// TestAWSTopicsSendToQueues: an app can ask for a topic and for the queue that it sends to at once, and name another
// queue later.
func TestAWSTopicsSendToQueues(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		sends := func(to string) {
			t.Helper()
			r.await("topic that sends to "+to, time.Minute, func() bool {
				arn := r.variable("shop", "NEWS_URL")
				queues := r.cloud.Publish(arn[strings.LastIndex(arn, ":")+1:])
				return strings.HasPrefix(arn, "arn:aws:sns:"+awsfake.Region) && slices.ContainsFunc(queues, func(id string) bool { return strings.HasPrefix(id, "slipway-shop-"+to) })
			})
		}
		began := time.Now()
		succeeded(r, r.deploy("shop", atAWS("news: {type: sns, options: {Queue: jobs}}", "jobs: {type: sqs}", "mails: {type: sqs}")))
		if took := time.Since(began); took > 2*time.Minute {
			t.Errorf("it took %s", took)
		}
		sends("jobs")
		succeeded(r, r.deploy("shop", atAWS("news: {type: sns, options: {Queue: mails}}", "jobs: {type: sqs}", "mails: {type: sqs}")))
		sends("mails")
	})
}
