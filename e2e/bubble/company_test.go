package bubble

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

func TestAnAppThatStaysBehindItsBranchIsATrouble(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		commit := f.connect(api.GitSettings{Checks: []string{"tests"}, Wait: true})
		f.becomes(commit, api.RunWaiting, "pending")
		f.with(func() { f.statuses[commit]["tests"] = "failure" })
		f.becomes(commit, api.RunBlocked, "error")
		f.troubled("")
		wait(10 * time.Minute)
		f.troubled("the app is behind branch main of acme/shop")
		f.with(func() { f.statuses[commit]["tests"] = "success" })
		f.becomes(commit, api.RunLive, "success")
		f.troubled("")

		r.must(nil, r.PauseGit(r.ctx, "shop", true))
		next := f.push(version(2))
		f.becomes(next, api.RunWaiting, "pending")
		f.with(func() { f.statuses[next]["tests"] = "success" })
		r.restartServer()
		wait(10 * time.Minute)
		f.built("shop", commit)
		r.must(nil, r.PauseGit(r.ctx, "shop", false))
		f.becomes(next, api.RunLive, "success")
	})
}

func TestChecksThatCannotBeReadStopOnlyWhoWaitsForThem(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		f.with(func() {
			f.refuse = func(w http.ResponseWriter, asked *http.Request) {
				if strings.HasSuffix(asked.URL.Path, "/status") {
					http.Error(w, "not for this token", http.StatusForbidden)
					return
				}
				f.serve(w, asked)
			}
		})
		f.connect(api.GitSettings{Wait: true})
		r.must(r.CreateApp(r.ctx, "staging"))
		r.must(r.ConnectGit(r.ctx, "staging", api.GitSettings{Repository: "acme/shop"}, ""))
		f.troubled("read the checks")
		commit := f.push(version(2))
		r.await("the next commit in staging", 5*time.Minute, func() bool {
			b, err := r.Build(r.ctx, "staging", "")
			return err == nil && b.GitSHA == commit
		})
		f.built("shop")
	})
}

func TestTheChannelOfATeam(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		red, blue := r.team("red", api.Quota{}), r.team("blue", api.Quota{})
		defer red.Close()
		defer blue.Close()
		key := api.ChannelKey{Team: "red", Name: "chat"}
		h, stop := r.hook(client.NewChannel{ChannelKey: key, Deployments: true})
		defer stop()
		r.fails(api.CodeDenied, "team")(blue.PutChannel(r.ctx, client.NewChannel{ChannelKey: key,
			Target: api.ChannelTarget{URL: "https://other.test", Kind: api.ChannelSlack}}))
		for member, sees := range map[*rack]int{red: 1, blue: 0} {
			if all, err := member.Channels(r.ctx, ""); err != nil || len(all.Channels) != sees {
				t.Errorf("a member sees %+v: %v", all, err)
			}
		}
		succeeded(r, blue.deploy("theirs", bare(1, "")))
		succeeded(r, red.deploy("ours", bare(1, "")))
		wait(time.Minute)
		if got := h.got(fmt.Sprint(api.MessageDeployment, " v1 is live")); got[0].App != "ours" {
			t.Errorf("the team has heard of %s", got[0].App)
		}
	})
}
