package aws

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
)

// elsewhere is the address of the fake for clients whose calls all end there.
const elsewhere = "http://aws.test"

// TestValues: the rack reads parameters, secrets and fields of their JSON, over a connection.
func TestValues(t *testing.T) {
	cloud := awsfake.New(time.Now)
	at := httptest.NewServer(cloud)
	defer at.Close()
	cloud.SetValue("ssm:/slipway/shop/password", "pässword")
	cloud.SetValue("secret:db", `{"user": "ann", "port": 5432, "more": {"a": true}}`)
	const arn = "@secret:arn:aws:secretsmanager:eu-west-1:" + awsfake.Number + ":secret:db-AbCdEf"
	account := managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey, Endpoint: at.URL}
	for text, want := range map[string]string{
		"@ssm:/slipway/shop/password": "pässword", "@secret:db#user": "ann", "@secret:db#port": "5432", arn + "#more": `{"a": true}`,
	} {
		got, err := Config{Client: at.Client()}.Values(t.Context(), account, awsfake.SecretKey, []string{text})
		if err != nil || got[text] != want {
			t.Errorf("%s is %q, %v", text, got, err)
		}
	}
}

// TestRefusedValues: a sentence says why a value cannot be read, with the request and what to do. It never has a part of
// the value.
func TestRefusedValues(t *testing.T) {
	for _, test := range []struct {
		name, text string
		fault      awsfake.Fault
		want       string
	}{
		{"missing parameter", "@ssm:/none", "", "AWS has no parameter with this name in eu-west-1; create it there, or correct the name (request request-1)"},
		{"missing secret", "@secret:none", "", "AWS refuses: ResourceNotFoundException: Secrets Manager can't find the specified secret; create it in eu-west-1, or correct the name (request request-1)"},
		{"no field", "@secret:db#none", "", "the JSON of the secret has no field none; correct it at AWS, or the reference (request request-1)"},
		{"no JSON", "@secret:text#a", "", "the secret is no JSON with fields; correct it at AWS, or the reference (request request-1)"},
		{"binary", "@secret:binary", "", "the secret is binary; store it as text (request request-1)"},
		{"not text", "@ssm:/binary", "", "its value is not text; correct it at AWS, or the reference (request request-1)"},
		{"other region", "@secret:arn:aws:secretsmanager:us-east-1:123456789012:secret:db-AbCdEf", "", "the secret is in us-east-1, but the account of the rack in eu-west-1; copy the secret there, or see: slipway rack aws set"},
		{"denied", "@ssm:/prod/a", awsfake.Denied, "is not authorized to perform: ssm:GetParameters; the keys may not read it; add it to their policy, which `slipway rack aws policy` prints for names that begin with slipway/ (request request-1)"},
		{"expired", "@ssm:/prod/a", awsfake.Expired, "the keys have expired; set new ones: slipway rack aws set (request request-1)"},
		{"throttled", "@ssm:/prod/a", awsfake.Throttle, "AWS gets too many calls; try again in a minute (request request-3)"},
		{"away", "@ssm:/prod/a", awsfake.Lost, "AWS cannot be asked in eu-west-1: connection reset by peer; try again in a minute"},
	} {
		virtual.Test(t, func(t *testing.T) { // the rack tries again after a while
			cloud := awsfake.New(time.Now)
			cloud.SetValue("secret:db", `{"user": "hidden"}`)
			cloud.SetValue("secret:text", "hidden")
			cloud.SetValue("secret:binary", "hid\x00den")
			cloud.SetValue("ssm:/binary", "hid\x00den")
			cloud.Fault = always(test.fault)
			at := managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey, Endpoint: elsewhere}
			got, err := Config{Client: cloud.Client()}.Values(t.Context(), at, awsfake.SecretKey, []string{test.text})
			if err == nil || !strings.HasSuffix(err.Error(), test.want) || strings.Contains(err.Error(), "hid") {
				t.Errorf("%s: %q, %v\nwant %s", test.name, got, err, test.want)
			}
		})
	}
}

// TestNewValuesRestartServices: whenever leaders die and calls fail, a service restarts once after somebody has changed its
// value at AWS, and others do not. An event names the variable. While AWS refuses, the last value stays.
func TestNewValuesRestartServices(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r := newRack(t, seed)
				const text = "@ssm:/slipway/shop/password"
				env := map[string]string{"PASSWORD": text, "PLAIN": "x"}
				secrets, err := json.Marshal(api.ReleaseSecrets{Env: env, Services: map[api.ServiceName]api.ServiceSecrets{
					"web": {Env: env}, "worker": {Env: map[string]string{"PLAIN": "x"}}}})
				if err != nil {
					t.Fatal(err)
				}
				a, _ := r.View().App("shop")
				r.Must(state.SetAccount{Account: managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey, Endpoint: elsewhere}, Secret: []byte("secret")})
				r.Must(state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Sealed: secrets, Services: []api.ServiceSpec{{Name: "web"}, {Name: "worker"}}}})
				r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1", Status: api.DeployRunning}})
				for _, name := range []api.ServiceName{"web", "worker"} {
					r.Must(state.SetWant{Key: api.ServiceKey{App: "shop", Service: name}, Want: []api.Want{{Release: "R1", Count: 1}}})
				}
				r.Must(state.PutValues{App: "shop", Born: a.Created, Sealed: []byte(`{"` + text + `": "one", "@ssm:/unused": "old"}`)})

				r.cloud.SetValue("ssm:/slipway/shop/password", "hidden")
				r.run(20 * time.Minute)
				r.honest = true
				r.run(10 * time.Minute)
				r.followed(1, text, "hidden", "")

				r.cloud.SetFault(always(awsfake.Denied))
				r.run(20 * time.Minute)
				r.followed(1, text, "hidden", "PASSWORD keeps the last value: AWS refuses: AccessDeniedException")
			})
		})
	}
}

// followed fails the test unless web has restarted so many times, and the rack has just this value.
func (r *rack) followed(restarts int, text, value, problem string) {
	r.t.Helper()
	v, got := r.View(), 0
	events, _ := json.Marshal(v.Events())
	for _, e := range v.Events() {
		if e.Type == "service.restarted" {
			got++
		}
	}
	c, _ := v.Cloud()
	if len(c.Values) != 1 || string(c.Values[0].Sealed) != `{"`+text+`":"`+value+`"}` || !strings.HasPrefix(c.Values[0].Problem, problem) || problem == "" && c.Values[0].Problem != "" {
		r.t.Errorf("the rack has %+v", c.Values)
	}
	worker, _ := v.Service(api.ServiceKey{App: "shop", Service: "worker"})
	if got != restarts || !worker.RestartAt.IsZero() || strings.Contains(string(events), value) || !strings.Contains(string(events), `"PASSWORD"`) {
		r.t.Errorf("%d restarts, want %d; the events are %s", got, restarts, events)
	}
}
