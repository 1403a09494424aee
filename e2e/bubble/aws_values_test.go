package bubble

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/awsfake"
	"slipway/server"
)

// TestAWSHasTheValue: the environment refers to a password at AWS, and processes get it. When it changes there, they restart
// with the new one. While AWS does not answer, they restart with the last one. Neither the environment nor the events nor
// the disk of the server has the password.
func TestAWSHasTheValue(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const text = "@ssm:/slipway/shop/password"
		env := client.EnvChange{Set: map[string]string{"PASSWORD": text}}
		succeeded(r, r.deploy("shop", strings.Replace(manifest(1, ""), "  web:\n", "  web:\n    environment: [PASSWORD=none]\n", 1)))
		if _, err := r.SetEnv(r.ctx, "shop", env); err == nil || err.Error() != "PASSWORD: the rack has no account at AWS to read "+text+" from; set one with: slipway rack aws set --region REGION" {
			t.Errorf("without an account: %v", err)
		}
		at := account
		at.Endpoint = "http://aws.test"
		r.must(r.SetAWS(r.ctx, at, awsfake.SecretKey))
		if _, err := r.SetEnv(r.ctx, "shop", env); err == nil || !strings.HasPrefix(err.Error(), "PASSWORD: AWS has no parameter with this name in eu-west-1; create it there") {
			t.Errorf("without the parameter: %v", err)
		}

		r.cloud.SetValue("ssm:/slipway/shop/password", "hidden-one")
		succeeded(r, r.set("shop", env.Set))
		if got := r.variable("shop", "PASSWORD"); got != "hidden-one" {
			t.Errorf("the process has %q", got)
		}
		r.cloud.SetValue("ssm:/slipway/shop/password", "hidden-two")
		r.await("process with the new value", 10*time.Minute, func() bool {
			list := r.processes("shop")
			return len(list) == 1 && list[0].Status == "running" && r.variable("shop", "PASSWORD") == "hidden-two"
		})

		if err := r.RemoveAWS(r.ctx); err == nil || !strings.HasPrefix(err.Error(), "variable PASSWORD of app shop has its value at AWS; set the value itself") {
			t.Errorf("the account can be removed: %v", err)
		}

		r.cloud.SetFault(func(string) awsfake.Fault { return awsfake.Lost })
		old := r.processes("shop")[0].ID
		r.must(nil, r.StopProcess(r.ctx, "shop", old))
		r.await("next process", time.Minute, func() bool {
			list := r.processes("shop")
			return len(list) == 1 && list[0].ID != old && list[0].Status == "running"
		})
		if got := r.variable("shop", "PASSWORD"); got != "hidden-two" {
			t.Errorf("without AWS, the process has %q", got)
		}

		stored, _, err := r.Env(r.ctx, "shop", "")
		if err != nil || stored["PASSWORD"] != text {
			t.Errorf("the environment has %q, %v", stored, err)
		}
		var events []api.Event
		r.must(nil, r.Events(r.ctx, client.EventQuery{Past: true}, func(e api.Event) error {
			events = append(events, e)
			return nil
		}))
		if all, _ := json.Marshal(events); !strings.Contains(string(all), `"object":"PASSWORD"`) || strings.Contains(string(all), "hidden") {
			t.Errorf("the events are %s", all)
		}
		r.must(nil, filepath.WalkDir(filepath.Join(r.dir, "server"), func(path string, d os.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			if b, err := os.ReadFile(path); err != nil || bytes.Contains(b, []byte("hidden-")) {
				t.Errorf("%s has a password: %v", path, err)
			}
			return nil
		}))
	})
}

// TestWhoMayUseValues: with the keys of the rack, a deployer reads what belongs to an app of theirs, and nothing else.
func TestWhoMayUseValues(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		at := account
		at.Endpoint = "http://aws.test"
		r.must(r.SetAWS(r.ctx, at, awsfake.SecretKey))
		for _, app := range []api.AppName{"shop", "blog"} {
			r.must(r.CreateApp(r.ctx, app))
		}
		for _, name := range []string{"slipway/shop/a", "slipway/blog/a", "prod/a", "prod/b"} {
			r.cloud.SetValue("secret:"+name, "hidden")
		}
		r.must(r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"B": "@secret:prod/b"}}))
		_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: "ann", Role: api.RoleDeployer, Apps: []api.AppName{"shop"}})
		r.must(secret, err)
		ann, err := client.Dial(r.ctx, client.Context{Addr: grpcAddr, CA: r.file(server.TrustFile), Token: secret, Dial: r.dial})
		r.must(ann, err)
		defer ann.Close()
		for name, may := range map[string]bool{"slipway/shop/a": true, "slipway/blog/a": false, "prod/a": false, "prod/b": true} {
			_, err := ann.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"C": "@secret:" + name}})
			if may != (err == nil) || !may && err.Error() != "C: only an admin may use @secret:"+name+" here; deployers may use names that begin with slipway/shop/" {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}
