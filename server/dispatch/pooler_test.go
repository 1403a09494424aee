package dispatch

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/engines/postgres"
	"slipway/raftstore/state"
)

// withPooler gives each release the command of a pooler.
type withPooler struct{ plain }

func (withPooler) Release(*api.Release) (api.ReleaseSecrets, error) {
	return api.ReleaseSecrets{
		Services: map[api.ServiceName]api.ServiceSecrets{"resource-db-pool": {Command: postgres.PoolerCommand()}},
	}, nil
}

func TestAPoolerGetsACertificateForItsName(t *testing.T) {
	s := newDatabase(t)
	spec := api.ServiceSpec{Name: "resource-db-pool", PoolerOf: "resource-db"}
	s.Must(state.CreateRelease{Release: api.Release{ID: "R2", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}})
	for kind, want := range map[api.Kind]bool{api.KindService: true, api.KindRun: false} {
		p := &api.Process{ID: "p2", App: "shop", Service: spec.Name, Kind: kind, Release: "R2"}
		a, err := assignment(s.View(), p, withPooler{})
		has := strings.HasPrefix(a.Secrets[serverKey.Secret], "certificate of resource-db-pool, ")
		if uses := strings.Contains(strings.Join(a.Command, " "), "client_tls_key_file"); err != nil || has != want || uses != want {
			t.Errorf("a %s has %q and runs %q, %v", kind, a.Secrets, a.Command, err)
		}
	}
}
