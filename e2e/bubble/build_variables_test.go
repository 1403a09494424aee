package bubble

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestAVariableDoesNotHideAFailedCommit(t *testing.T) {
	for name, text := range map[string]string{
		"the app is behind": strings.Replace(version(2), "- MODE=", "- MODE=crash", 1),
		"was not built":     strings.Replace(version(2), "- MODE=", "- MODE", 1),
	} {
		inBubble(t, []string{"n1"}, func(r *rack) {
			f := r.newForge()
			defer f.stop()
			f.becomes(f.connect(api.GitSettings{}), api.RunLive, "success")
			failed := f.push(text)
			f.becomes(failed, api.RunFailed, "failure")
			page := r.submitForm("apps/shop/variables/change?name=MODE", url.Values{"value": {"well"}})
			r.mentions("the page", page, "Retry the commit")
			wait(time.Minute)
			r.types("slipway env set VERSION=two --promote -a shop", failed[:10], "slipway git deploy")
			f.troubled(name)
			r.submitForm("apps/shop/git/now", url.Values{"branch": {"main"}})
			f.becomes(failed, api.RunLive, "success")
			f.troubled("")
		})
	}
}
