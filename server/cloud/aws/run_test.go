package aws

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// rack is a state whose leader may be killed before and after every command and every call.
type rack struct {
	*statetest.Rack
	t      *testing.T
	cloud  *awsfake.Cloud
	chance *rand.Rand
	now    func() time.Time
	honest bool // nothing fails any more

	mu   sync.Mutex
	kill context.CancelFunc
}

func newRack(t *testing.T, seed uint64) *rack { return newRackWith(t, seed, statetest.Options{}) }

func newRackWith(t *testing.T, seed uint64, o statetest.Options) *rack {
	r := &rack{t: t, cloud: awsfake.New(time.Now), chance: rand.New(rand.NewPCG(seed, 0)), now: time.Now}
	o.Settings = state.Rack{Name: "test", ClusterID: "cluster"}
	o.Clock = func() time.Time { return r.now() }
	r.Rack = statetest.NewWith(t, o)
	r.cloud.Fault = func(string) awsfake.Fault {
		switch {
		case r.happens(4):
			return awsfake.Lost
		case r.happens(4):
			return awsfake.Throttle
		}
		return awsfake.None
	}
	r.Must(state.SetAccount{Account: managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey, Number: awsfake.Number, Subnets: []string{"subnet-00000001", "subnet-00000002"}}, Secret: []byte("secret")})
	r.Must(state.CreateApp{App: api.App{Name: "shop"}})
	return r
}

func (r *rack) happens(percent int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.honest && r.chance.IntN(100) < percent
}

// release puts a release into force.
func (r *rack) release(id api.ReleaseID, resources map[api.ResourceName]map[string]string) {
	r.t.Helper()
	r.Must(state.CreateRelease{Release: api.Release{ID: id, App: "shop", Managed: resources, Services: []api.ServiceSpec{{Name: "web"}}}})
	d := api.Deployment{ID: "D" + api.DeploymentID(id), App: "shop", Release: id, Status: api.DeployRunning}
	r.Must(state.CreateDeployment{Deployment: d})
	d.Status, d.Ended = api.DeploySucceeded, r.now()
	r.Must(state.UpdateDeployment{Deployment: d})
}

// Propose implements Store. The leader may be killed before the command is in the log, or before it learns that.
func (r *rack) Propose(ctx context.Context, e state.Entry) (state.Result, error) {
	if r.dies(ctx) {
		return state.Result{}, context.Cause(ctx)
	}
	res := r.Apply(e)
	if r.dies(ctx) {
		return state.Result{}, context.Cause(ctx)
	}
	return res, nil
}

func (r *rack) dies(ctx context.Context) bool {
	if r.happens(3) {
		r.kill()
	}
	return ctx.Err() != nil
}

// RoundTrip makes a call to AWS. The leader may be killed before it, or before it has the answer.
func (r *rack) RoundTrip(q *http.Request) (*http.Response, error) {
	if r.dies(q.Context()) {
		return nil, errors.New("killed")
	}
	answer, err := r.cloud.Client().Transport.RoundTrip(q)
	if r.dies(q.Context()) {
		return nil, errors.New("killed")
	}
	return answer, err
}

// run lets leaders work for a while, one after the other.
func (r *rack) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		ctx, cancel := context.WithDeadline(r.t.Context(), end)
		r.kill = cancel
		err := Run(ctx, Config{
			Store: r, Secrets: plain{}, NewPassword: func() string { return "0123456789abcdef0123456789abcdef" },
			Client: &http.Client{Transport: r}, Rand: r.random, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			r.t.Fatal(err)
		}
		time.Sleep(time.Second) // virtual: the next leader is elected
		cancel()
	}
}

func (r *rack) random() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.chance.Uint64()
}

// plain encrypts nothing.
type plain struct{}

func (plain) Cloud(c *state.Cloud) (string, error)                  { return string(c.Secret), nil }
func (plain) Managed(r *state.ManagedResource) (string, error)      { return string(r.Sealed), nil }
func (plain) SealManaged(_ string, password string) ([]byte, error) { return []byte(password), nil }

func (plain) Release(r *api.Release) (s api.ReleaseSecrets, err error) {
	return s, json.Unmarshal([]byte(cmp.Or(string(r.Sealed), "{}")), &s)
}

func (plain) Values(v *state.CloudValues) (out map[string]string, err error) {
	return out, json.Unmarshal(v.Sealed, &out)
}

func (plain) SealValues(_ api.AppName, values map[string]string) ([]byte, error) {
	return json.Marshal(values)
}

// holds fails the test unless AWS has what the records say, and nothing else was ever made.
func (r *rack) holds(created int, names ...string) {
	r.t.Helper()
	c, _ := r.View().Cloud()
	var recorded, listed []string
	for i := range c.Resources {
		one := &c.Resources[i]
		recorded, listed = append(recorded, one.ID), append(listed, string(one.Name))
		if !one.Usable() || one.Phase != managed.Ready || one.Problem != "" {
			r.t.Errorf("%s is %s, %s at AWS: %s", one.Name, one.Phase, one.State, one.Problem)
		}
	}
	slices.Sort(listed)
	if have := r.cloud.Names(); !slices.Equal(have, recorded) || !slices.Equal(listed, names) || r.cloud.Created() != created {
		r.t.Errorf("AWS has %q, the records are %q for %q, want %q; %d were made, want %d", have, recorded, listed, names,
			r.cloud.Created(), created)
	}
}

// TestNeverTwoAndNoneForgotten: whenever leaders die, calls fail and answers are lost, there is one of each resource, with
// a record, and it is deleted only by name.
func TestNeverTwoAndNoneForgotten(t *testing.T) {
	need.Time(t)
	need.NoRace(t)
	all := map[api.ResourceName]map[string]string{
		"db": {"type": "rds-postgres"}, "cache": {"type": "elasticache-redis", "encrypted": "true"}, "pages": {"type": "elasticache-memcached"},
		"files": {"type": "s3", "versioning": "true"}, "jobs": {"type": "sqs", "visibilityTimeout": "60"},
		"news": {"type": "sns", "queue": "jobs"}, "shared": {"type": "efs"},
	}
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r := newRack(t, seed)
				r.release("R1", all)
				r.run(40 * time.Minute)
				r.honest = true
				r.run(20 * time.Minute)
				r.holds(7, "cache", "db", "files", "jobs", "news", "pages", "shared")

				r.honest = false
				r.release("R2", map[api.ResourceName]map[string]string{
					"cache": {"type": "elasticache-redis", "encrypted": "true", "class": "cache.t3.small"},
					"jobs":  {"type": "sqs", "visibilityTimeout": "90"}, "pages": all["pages"], "news": all["news"],
				})
				r.run(40 * time.Minute)
				r.honest = true
				r.run(20 * time.Minute)
				r.holds(7, "cache", "db", "files", "jobs", "news", "pages", "shared")

				r.honest = false
				a, _ := r.View().App("shop")
				c, _ := r.View().Cloud()
				for _, name := range []api.ResourceName{"db", "files", "shared"} {
					one := c.Find(a, name)
					r.Must(state.MoveResource{ID: one.ID, From: one.Phase, To: managed.Deleting, Snapshot: one.ID + "-final"})
				}
				r.run(40 * time.Minute)
				r.honest = true
				r.run(20 * time.Minute)
				r.holds(7, "cache", "jobs", "news", "pages")
			})
		})
	}
}
