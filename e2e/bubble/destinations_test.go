package bubble

import (
	"net/http"
	"net/url"
	"regexp"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

// refusesForm checks that the console refuses a form, and why.
func (r *rack) refusesForm(path string, form url.Values, why string) {
	r.t.Helper()
	page, status := r.tryForm(path, form)
	if r.mentions("the page", page, why); status != http.StatusConflict {
		r.t.Errorf("%s answers %d", path, status)
	}
}

func TestADrainIsNeverWidenedByAddingItAgain(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		is := func(app api.AppName, address string) {
			t.Helper()
			if all, err := r.Drains(r.ctx); err != nil || len(all) != 1 || all[0].App != app || all[0].URL != address {
				t.Errorf("the drains are %+v: %v", all, err)
			}
		}
		const add = "slipway rack drains add https://logs.test --name logs"
		r.types(add + " -a shop --header X-Key:secret")
		r.types(add + " -a shop --header X-Key:secret")
		r.types(add + " -a shop")
		r.fails(api.CodeConflict, "add -a shop")(r.tries(add))
		r.fails(api.CodeConflict, "add -a shop")(r.tries(add + " --rack-lines"))
		r.refusesForm("drains/add", url.Values{"url": {"https://other.test"}, "name": {"logs"}}, "already exists")
		r.submitForm("drains/edit?name=logs", url.Values{"app": {"shop"}})
		is("shop", "https://logs.test")

		// It still has its header, which does not go to another host.
		r.fails(api.CodeConflict, "X-Key")(r.tries("slipway rack drains add https://other.test --name logs -a shop"))
		r.refusesForm("drains/edit?name=logs", url.Values{"app": {"shop"}, "url": {"https://other.test"}}, "X-Key")
		r.submitForm("drains/edit?name=logs", url.Values{"app": {""}, "url": {"https://other.test"}, "headers": {"X-Key: new"}})
		is("", "https://other.test")
	})
}

func TestAChannelKeepsItsAppAndItsSecret(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		add := func(address string) (c api.StoredChannel) {
			t.Helper()
			c, err := r.PutChannel(r.ctx, client.NewChannel{ChannelKey: api.ChannelKey{App: "shop", Name: "ops"},
				Target: api.ChannelTarget{URL: address, Secret: client.NewWebhookSecret()}, KeepSecret: true})
			r.must(nil, err)
			return c
		}
		const line = "slipway rack alerts add https://chat.test/a --name ops"
		printed := func() string {
			out, err := r.tries(line + " -a shop")
			r.must(nil, err)
			return regexp.MustCompile(`whsec_\S+`).FindString(out)
		}
		first := printed()
		r.fails(api.CodeConflict, "-a shop")(r.tries(line))
		r.refusesForm("alerts/add", url.Values{"url": {"https://chat.test/b"}, "name": {"ops"}}, "for app shop only")
		r.refusesForm("alerts/add", url.Values{"url": {"https://chat.test/b"}, "name": {"ops"}, "app": {"shop"}}, "already exists")
		r.submitForm("alerts/edit?app=shop&name=ops", url.Values{"kind": {"webhook"}, "deployments": {"on"}})
		all, err := r.Channels(r.ctx, "")
		if err != nil || len(all.Channels) != 1 || all.Channels[0].App != "shop" || !all.Channels[0].Deployments {
			t.Errorf("the channels are %+v: %v", all, err)
		}
		if c := add("https://chat.test/b"); !c.SecretKept || c.Secret != "" {
			t.Errorf("another path at the same host: %+v", c)
		}
		add("https://chat.test/a")
		if again := printed(); again != first || first == "" {
			t.Errorf("the secret was %q, and is %q", first, again)
		}
		page := r.submitForm("alerts/edit?app=shop&name=ops", url.Values{"kind": {"webhook"}, "url": {"https://other.test"}})
		r.mentions("the page", page, "whsec_")
		if add("https://other.test").Secret == first {
			t.Error("the secret has gone to another host")
		}
	})
}
