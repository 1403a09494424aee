package secrets

import (
	"reflect"
	"testing"

	"slipway/api"
)

// TestStoredSecretsLoseNothing fails for a field that share or whole does not know.
func TestStoredSecretsLoseNothing(t *testing.T) {
	env := map[string]string{"A": "1"}
	all := api.ReleaseSecrets{
		Env: env, Services: map[api.ServiceName]api.ServiceSecrets{"web": {Env: env}}, Configs: env, Generated: env, References: env,
		Resources: map[api.ResourceName]string{"db": "x"}, Timers: map[api.TimerName][]string{"t": {"x"}},
		Drains: map[api.ResourceName]api.DrainTarget{"logs": {URL: "tcp://logs.test:514"}}, Placeholders: true,
		Logins:   map[api.ServiceName]api.DatabaseLogin{"resource-db": env},
		Replaced: map[string]*string{"A": new("x"), "B": nil}, Mailless: &api.ReleaseSecrets{Env: env},
		Inputs:  api.ServiceInputs{"web": {Args: env}},
		Imports: map[api.ResourceName]string{"db": "y"},
		Jobs:    map[api.JobName]api.JobSecrets{"j": {Command: []string{"x"}}},
	}
	for field, value := range reflect.ValueOf(all).Fields() {
		if value.IsZero() {
			t.Errorf("the test has no %s", field.Name)
		}
	}
	if got := share(all).whole(); !reflect.DeepEqual(got, all) {
		t.Errorf("got %+v", got)
	}
}
