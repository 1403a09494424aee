package bubble

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/awsfake"
	"slipway/server"
	"slipway/server/git/githosts"
)

// addVault installs a secret store that has a value at every path.
func (r *rack) addVault() {
	dir := filepath.Join(r.dir, "stores")
	r.must(nil, os.Mkdir(dir, 0o755))
	r.must(nil, os.WriteFile(filepath.Join(dir, "vault"), []byte("#!/bin/sh\necho \"value of $2\""), 0o755))
}

// withTwoTeams runs a test on a rack with a secret store, as its admin and as a deployer of each of two teams.
func withTwoTeams(t *testing.T, test func(r, retail, games *rack)) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.addVault()
		retail := r.team("retail", api.Quota{})
		defer retail.Close()
		games := r.team("games", api.Quota{})
		defer games.Close()
		test(r, retail, games)
	})
}

func (r *rack) refer(app api.AppName, reference string) (api.ReleaseInfo, error) {
	time.Sleep(time.Second) // virtual time, which would otherwise stand still between calls
	return r.SetEnv(r.ctx, app, client.EnvChange{Set: map[string]string{"VERSION": reference}})
}

func (r *rack) renameApp(from, to api.AppName) {
	r.t.Helper()
	time.Sleep(time.Second) // virtual time
	r.must(r.RenameApp(r.ctx, from, to))
	r.await("the new name", time.Minute, func() bool {
		_, err := r.App(r.ctx, to)
		return err == nil
	})
}

func TestChoosingANameGrantsNoSecret(t *testing.T) {
	for _, store := range []string{"@store:vault/", "@secret:", "@ssm:/"} {
		withTwoTeams(t, func(r, retail, games *rack) {
			at := account
			at.Endpoint = "http://aws.test"
			r.must(r.SetAWS(r.ctx, at, awsfake.SecretKey))
			secret := func(path string) string {
				r.cloud.SetValue(store[1:]+path, "hidden")
				return store + path
			}
			stripe := secret("slipway/billing/stripe")
			denied := r.fails(api.CodeDenied, "only an admin may use")

			r.must(r.CreateApp(r.ctx, "billing"))
			r.must(nil, r.MoveApp(r.ctx, "billing", "retail"))
			r.must(retail.refer("billing", "@store:vault/slipway/billing/stripe"))
			retail.renameApp("billing", "payments")
			r.must(retail.refer("payments", stripe))
			r.must(retail.refer("payments", secret("slipway/billing/new")))
			denied(retail.refer("payments", secret("slipway/payments/key")))

			r.must(games.CreateApp(r.ctx, "billing"))
			denied(games.refer("billing", stripe))
			games.remove("billing")
			r.must(games.CreateApp(r.ctx, "chess"))
			denied(games.refer("chess", secret("slipway/chess/key")))
			games.renameApp("chess", "billing")
			denied(games.refer("billing", stripe))
			denied(games.refer("billing", secret("slipway-teams/retail/key")))
			r.must(games.refer("billing", secret("slipway-teams/games/key")))

			r.must(r.refer("billing", secret("gift")))
			r.must(games.refer("billing", secret("gift")))
			r.must(nil, r.MoveApp(r.ctx, "payments", "games"))
			denied(games.refer("payments", secret("slipway-teams/retail/key")))
		})
	}
}

func TestACloneGetsOnlyTheSecretsThatItsOriginHad(t *testing.T) {
	withTwoTeams(t, func(r, retail, games *rack) {
		const given, later = "@store:vault/gift", "@store:vault/slipway-teams/retail/key"
		denied := r.fails(api.CodeDenied, "only an admin may use")
		r.must(retail.CreateApp(r.ctx, "older"))
		r.must(retail.refer("older", later))
		r.must(games.CreateApp(r.ctx, "shop"))
		r.deployImages("shop", bare(1, ""), "web")
		succeeded(r, r.set("shop", map[string]string{"VERSION": given}))
		games.types("slipway apps clone shop --name staging")
		r.must(games.refer("staging", given))
		denied(games.refer("staging", "@store:vault/slipway/staging/key"))

		r.must(nil, r.MoveApp(r.ctx, "shop", "retail"))
		r.must(retail.refer("shop", later))
		denied(games.refer("staging", later))
		retail.remove("shop")
		retail.renameApp("older", "shop")
		denied(games.refer("staging", later))
	})
}

// The rack checks a commit's manifest with the commit's variables, so its errors could tell what a secret is like,
// or whether another app uses a path.
func TestACommitIsRefusedBeforeItsReferencesAreResolved(t *testing.T) {
	const reference = "@store:vault/slipway/billing/stripe"
	prepare := func(r *rack) {
		r.configure = func(cfg *server.Config) {
			cfg.FetchCommit = func(_ githosts.Repository, _ context.Context, f githosts.Fetch) (githosts.Fetched, error) {
				return githosts.Fetched{}, os.CopyFS(f.Into, fstest.MapFS{
					".env":         {Data: []byte("KEY=" + reference)},
					"compose.yaml": {Data: []byte(composedApp + "    environment: {KEY: '${KEY}'}\n")},
				})
			}
		}
	}
	inBubbleWith(t, prepare, func(r *rack) {
		r.addVault()
		f := r.newForge()
		defer f.stop()
		run := f.becomes(f.connect(api.GitSettings{}), api.RunFailed, "failure")
		r.mentions("the run", run.Message, "only an admin may use")
	})
}

func TestANewTeamInheritsNoVariables(t *testing.T) {
	withTwoTeams(t, func(r, retail, _ *rack) {
		retail.types("slipway env shared set KEY=old --team retail")
		r.must(nil, r.RemoveTeam(r.ctx, "retail"))
		next := r.team("retail", api.Quota{})
		defer next.Close()
		r.must(next.CreateApp(r.ctx, "shop"))
		r.fails(api.CodeNotFound, "KEY")(next.refer("shop", "@shared:KEY"))
	})
}

func TestATeamSeesNoEventsOfOthers(t *testing.T) {
	withTwoTeams(t, func(r, retail, games *rack) {
		followed := make(chan string, 1)
		go func() {
			var seen strings.Builder
			_ = games.Events(r.ctx, client.EventQuery{}, func(e api.Event) error {
				seen.WriteString(e.Object + " " + e.Actor + "\n")
				if strings.HasSuffix(e.Object, "FOR_ALL") {
					return os.ErrClosed
				}
				return nil
			})
			followed <- seen.String()
		}()
		r.must(retail.CreateApp(r.ctx, "billing"))
		r.must(retail.refer("billing", "@store:vault/slipway-teams/retail/stripe"))
		retail.types("slipway env shared set TILL=x --team retail")
		r.must(nil, retail.RemoveSharedVariable(r.ctx, "retail", "TILL"))
		r.must(r.PutRegistry(r.ctx, api.RegistryLogin{Server: "images.test", Username: "retail", Password: "x"}))
		games.types("slipway env shared set DICE=x --team games")
		r.types("slipway env shared set FOR_ALL=x")

		past, err := games.tries("slipway events --all --since 1h")
		r.must(nil, err)
		for _, seen := range []string{past, <-followed} {
			if strings.Contains(seen, "retail") || !strings.Contains(seen, "DICE") || !strings.Contains(seen, "FOR_ALL") {
				r.t.Errorf("team games sees:\n%s", seen)
			}
		}
		retail.types("slipway events --all --since 1h", "retail/stripe", "TILL", "node.joined")
		auditor := &rack{Client: r.as("auditor"), t: r.t, ctx: r.ctx}
		defer auditor.Close()
		auditor.types("slipway events --all --since 1h", "retail/stripe", "TILL", "DICE", "images.test")
	})
}
