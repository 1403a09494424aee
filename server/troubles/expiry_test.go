package troubles_test

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/auth"
	"slipway/server/troubles"
)

func TestTheRackCAAndItsDatabasesExpire(t *testing.T) {
	r := running(t)
	newCA := func(at time.Time) (*auth.CA, state.Authority) {
		ca, err := auth.NewCA("test", at)
		if err != nil {
			t.Fatal(err)
		}
		return ca, state.Authority{Fingerprint: ca.Fingerprint(), Cert: ca.PEM(), Key: []byte("key"), Created: at}
	}
	old, first := newCA(r.Now().Add(-3560*day + 10*time.Minute))
	first.Active = true
	r.apply(state.PutAuthority{Authority: first})
	r.deploy(func(next *api.Release) {
		db := next.Services[0]
		db.Name, db.Resource, db.Image, db.Port = "resource-db", "postgres", "postgres:17", api.Port{}
		next.Services = append(next.Services, db)
	})
	r.want()
	r.skip(10 * time.Minute)
	r.says(r.want("certificate/rack-ca expiring")[0], "slipway rack ca rotate --wait")

	next, second := newCA(r.Now())
	var err error
	if second.Cross, err = old.CrossSign(next); err != nil {
		t.Fatal(err)
	}
	r.apply(state.PutAuthority{Authority: second}, state.SwitchAuthority{Fingerprint: second.Fingerprint})
	r.says(r.want("certificate/shop/resource-db expiring")[0], "slipway restart resource-db -a shop")
	r.do("restart resource-db", "run 60s")
	r.want()
}

func TestAMachineDoesNotRenewItsCertificate(t *testing.T) {
	r := running(t)
	seen := func(age, first, last time.Duration) {
		now := r.Now()
		all := map[string]troubles.Sighting{"node/n1": {
			From: now.Add(-age), Until: now.Add(30*day - age), First: now.Add(-first), Last: now.Add(-last),
		}}
		r.in.Seen = func(name string) troubles.Sighting { return all[name] }
	}
	seen(19*day, day, 0)
	r.want()
	seen(21*day, day, 0)
	r.says(r.want("certificate/node-n1 late")[0], "journalctl -u slipway-agent")
	seen(21*day, time.Second, 0) // it has just been switched on
	r.want()
	seen(21*day, day, time.Hour)
	r.want()
}

func TestOnlyLongLivedTokensInUseAreWarnedOf(t *testing.T) {
	r := running(t)
	for name, life := range map[string]time.Duration{"ci-20250101": 90, "idle": 90, "ann": 90, "brief": 7} {
		r.apply(state.PutToken{Token: state.Token{
			ID: name, Name: name, Hash: []byte(name), Role: api.RoleDeployer, Apps: []api.AppName{"shop"},
			Created: r.Now().Add((15 - life) * day), Expires: r.Now().Add(15 * day),
		}})
	}
	r.in.Seen = func(name string) (s troubles.Sighting) {
		if slices.Contains([]string{"ci-20250101", "brief"}, name) { // ann is only in the audit log
			s.Last = r.Now()
		}
		return s
	}
	r.want()
	r.skip(14 * day)
	r.says(r.want("login/token-ann expiring", "login/token-ci-20250101 expiring")[1],
		"slipway rack tokens create ci-20260116 --role deployer --app shop --expires 90d", "slipway rack tokens remove ci-20250101")
	r.skip(2 * day)
	r.want("login/token-ann expired", "login/token-ci-20250101 expired")
	r.skip(3 * day)
	r.want()
}

func TestTheImportedCertificateOfAnAddedDomainExpires(t *testing.T) {
	r := running(t)
	r.apply(state.AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{host}},
		certificate(r, "imported:a", host))
	r.want()
	r.skip(77 * day)
	r.says(r.want("certificate/shop/" + host + " expiring")[0], "slipway rack certs import")
}
