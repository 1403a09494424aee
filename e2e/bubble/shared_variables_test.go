package bubble

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

func (r *rack) awaitVariable(app api.AppName, name, want string) {
	r.t.Helper()
	r.await(name+"="+want+" in "+string(app), 15*time.Minute, func() bool {
		var out strings.Builder
		_, err := r.Exec(r.ctx, app, client.Exec{Service: "web", Command: []string{"print", name}}, client.Streams{Out: &out})
		return err == nil && out.String() == want
	})
	r.statusIs(app, "running")
}

// TestASharedVariableReachesItsApps, one after the other, until one fails with it.
func TestASharedVariableReachesItsApps(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.types("slipway env shared set RELEASED=one")
		for _, app := range []api.AppName{"blog", "shop"} {
			succeeded(r, r.deploy(app, manifest(1, "")))
			succeeded(r, r.set(app, map[string]string{"VERSION": "@shared:RELEASED"}))
		}
		r.fails(api.CodeNotFound, "slipway env shared")(r.SetEnv(r.ctx, "shop",
			client.EnvChange{Set: map[string]string{"VERSION": "@shared:NONE"}}))
		r.fails(api.CodeConflict, "")(nil, r.RemoveSharedVariable(r.ctx, "", "RELEASED"))

		r.types("slipway env shared set RELEASED=two --wait=false")
		r.restartServer()
		r.awaitVariable("blog", "VERSION", "two")
		r.awaitVariable("shop", "VERSION", "two")
		r.types("slipway env -a shop", "VERSION=@shared:RELEASED")
		r.rollBack("shop", "v2")
		r.awaitVariable("shop", "VERSION", "two") // a rollback brings no replaced secret back

		r.types("slipway env shared set HOW=well")
		for _, app := range []api.AppName{"blog", "shop"} {
			succeeded(r, r.set(app, map[string]string{"MODE": "@shared:HOW"}))
		}
		_, err := r.tries("slipway env shared set HOW=crash")
		r.refused(err, "the old value is still that of blog, shop")
		r.trouble("variable/blog", "failed")
		r.trouble("variable/shop", "waiting")
		r.awaitVariable("shop", "MODE", "well")
		r.types("slipway env shared set HOW=well")
		r.fine()
	})
}

func TestTeamsShareOnlyTheirOwnVariables(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		red, blue := r.team("red", api.Quota{}), r.team("blue", api.Quota{})
		defer red.Close()
		defer blue.Close()
		r.types("slipway env shared set KEY=of-the-rack")
		red.types("slipway env shared set KEY=of-red OWN=x --team red")
		r.fails(api.CodeDenied, "only an admin")(nil, red.PutSharedVariable(r.ctx, "", "KEY", "x"))
		r.fails(api.CodeDenied, "not for team")(nil, blue.PutSharedVariable(r.ctx, "red", "KEY", "x"))
		for app, team := range map[api.AppName]*rack{"shop": red, "blog": blue} {
			team.must(team.CreateApp(r.ctx, app))
			succeeded(r, team.deploy(app, bare(1, "")))
			succeeded(r, team.set(app, map[string]string{"VERSION": "@shared:KEY"}))
		}
		r.awaitVariable("shop", "VERSION", "of-red")
		r.awaitVariable("blog", "VERSION", "of-the-rack")
		r.fails(api.CodeNotFound, "OWN")(blue.SetEnv(r.ctx, "blog",
			client.EnvChange{Set: map[string]string{"VERSION": "@shared:OWN"}}))
		if out, err := blue.tries("slipway env shared"); err != nil || strings.Contains(out, "OWN") || strings.Contains(out, "shop") {
			t.Errorf("blue sees %s, %v", out, err)
		}
	})
}

// TestAppsFollowASecretStore, and keep their value while it does not answer.
func TestAppsFollowASecretStore(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		dir := filepath.Join(r.dir, "stores")
		value := filepath.Join(r.dir, "key")
		r.must(nil, os.Mkdir(dir, 0o755))
		r.must(nil, os.WriteFile(filepath.Join(dir, "files"), []byte("#!/bin/sh\nexec cat "+r.dir+`/"${2##*/}"`), 0o755))
		r.must(nil, os.WriteFile(value, []byte("one\n"), 0o600))
		succeeded(r, r.deploy("shop", manifest(1, "")))
		ann := r.as("ann", "shop")
		defer ann.Close()
		set := func(reference string) (api.ReleaseInfo, error) {
			return ann.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"VERSION": reference}})
		}
		r.fails(api.CodeDenied, "slipway/shop/")(set("@store:files/slipway/blog/key"))
		r.fails(api.CodeInvalid, "names no value")(set("@store:files/slipway/shop/../blog/key"))
		r.fails(api.CodeInvalid, "is not on this server")(set("@store:other/slipway/shop/key"))
		r.fails(api.CodeConflict, "No such file")(set("@store:files/slipway/shop/none"))
		r.must(set("@store:files/slipway/shop/key"))
		r.types("slipway promote -a shop")
		r.awaitVariable("shop", "VERSION", "one")

		r.must(nil, os.WriteFile(value, []byte("two\n"), 0o600))
		r.awaitVariable("shop", "VERSION", "two")
		r.must(nil, os.Rename(value, value+".away"))
		time.Sleep(6 * time.Minute) // virtual time
		r.trouble("variable/shop", "failing")
		succeeded(r, r.deploy("shop", version(2)))
		r.awaitVariable("shop", "VERSION", "two")
		r.must(nil, os.Rename(value+".away", value))
		time.Sleep(6 * time.Minute) // virtual time
		r.fine()
	})
}

func TestASharedVariableNamesTheOneThatBlocksIt(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.types("slipway env shared set A=well B=old")
		for app, env := range map[api.AppName]map[string]string{
			"blog": {"MODE": "@shared:A", "VERSION": "@shared:B"}, "shop": {"VERSION": "@shared:B"},
		} {
			succeeded(r, r.deploy(app, manifest(1, "    http: {headers: {X-Key: \"k${MODE}\"}}\n")))
			succeeded(r, r.set(app, env))
		}
		for _, c := range []struct{ bad, next string }{{"two\nlines", "second"}, {"crash", "third"}} {
			r.must(nil, r.PutSharedVariable(r.ctx, "", "A", c.bad))
			r.trouble("variable/blog", "failed")
			_, err := r.tries("slipway env shared set B=" + c.next)
			r.refused(err, "still that of blog: blog also uses @shared:A")
			if found := r.trouble("variable/blog", "waiting"); found.Object != "@shared:B" {
				r.t.Errorf("the trouble is %+v", found)
			}
			r.awaitVariable("shop", "VERSION", c.next)
			r.types("slipway env shared set A=well")
			r.awaitVariable("blog", "VERSION", c.next)
		}
		r.fine()
	})
}

func TestAnAppThatComesBackGetsTheNewSharedValue(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.types("slipway env shared set RELEASED=one")
		succeeded(r, r.deploy("shop", bare(1, "")))
		succeeded(r, r.set("shop", map[string]string{"VERSION": "@shared:RELEASED"}))
		r.remove("shop")
		r.types("slipway env shared set RELEASED=two")
		r.types("slipway apps undelete shop")
		r.awaitVariable("shop", "VERSION", "two")

		r.types("slipway apps stop shop")
		r.types("slipway env shared set RELEASED=three")
		r.types("slipway apps start shop")
		r.awaitVariable("shop", "VERSION", "three")
	})
}
