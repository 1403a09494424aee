package bubble

import (
	"maps"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/oldrack"
)

// refusesLine runs a command line that must fail with a text.
func (r *rack) refusesLine(line, text string) {
	r.t.Helper()
	if _, err := r.tries(line); err == nil || !strings.Contains(err.Error(), text) {
		r.t.Errorf("%s: %v, want an error with %q", line, err, text)
	}
}

func TestADeletedAppKeepsItsAddresses(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		a, b := r.team("a", api.Quota{}), r.team("b", api.Quota{})
		defer a.Close()
		defer b.Close()
		text := webAndAPI("www.later.test")
		succeeded(r, a.deploy("later", text))
		succeeded(r, b.deploy("bb", webAndAPI()))
		a.deleteWholly("later")
		b.refusesLine("slipway apps create later", "a deleted app")
		for _, host := range []string{"later.rack.test", "api.later.rack.test", "www.later.test"} {
			b.refusesLine("slipway domains add "+host+" -a bb", "is reserved for a deleted app")
		}
		a.types("slipway apps undelete later", "https://later.rack.test", "https://later--api.rack.test")
		a.types("slipway status -a later", "Nothing is wrong with later.")

		// Its own team deploys it again, and then gives its names to a successor.
		a.deleteWholly("later")
		succeeded(r, a.deploy("later", text))
		a.deleteWholly("later")
		succeeded(r, a.deploy("heir", text))
		a.refusesLine("slipway domains add later.rack.test -a heir", "slipway domains move later.rack.test heir")
		a.types("slipway domains move later.rack.test heir")
		a.types("slipway domains add later.rack.test -a heir")
		if now := r.answering(); now["later.rack.test"] != "heir" || now["www.later.test"] != "heir" {
			r.t.Errorf("the successor lacks a name: %v", now)
		}
		succeeded(r, a.deploy("blue", webAndAPI()))
		a.types("slipway domains move blue.rack.test heir")
		a.types("slipway domains add blue.rack.test -a heir")
		a.types("slipway status -a blue", "Nothing is wrong with blue.") // the address was moved on purpose
	})
}

// TestAnAddressThatWasTakenIsReported: the stored rack of version 0.5.0 has let another app take the addresses of a deleted one.
func TestAnAddressThatWasTakenIsReported(t *testing.T) {
	need.Root(t)
	withStored(t, "0.5.0", func(r *rack, old *oldrack.Rack) {
		m := r.storedMachine(old)
		r.machines["n1"] = m // whose router the test reads
		m.startAgent()
		defer m.shutDown()
		m.hasAllOf(old, "at first")
		m.awaitCopies(oldrack.Robbed)
		m.awaitCopies(oldrack.Robber)
		const own, long = "later.localhost", "api.later.localhost"
		before := r.answering()
		r.must(r.FinishUpgrade(r.ctx))
		if now := r.answering(); !maps.Equal(now, before) || now[own] != "bb" {
			r.t.Errorf("the upgrade has changed the addresses from\n%v\nto\n%v", before, now)
		}

		out, err := r.tries("slipway env set MORE=1 --promote -a later")
		if err != nil || !strings.Contains(out, "://web."+own) || strings.Contains(out, long) {
			r.t.Errorf("the deployment must print only the address that the app has: %v\n%s", err, out)
		}
		out, _ = r.tries("slipway status -a later") // it fails, because something is wrong
		for _, text := range []string{"another app answers at an address of web", "slipway domains move " + long + " later"} {
			if !strings.Contains(out, text) {
				r.t.Errorf("the status lacks %q:\n%s", text, out)
			}
		}
		for _, host := range []string{own, long, "later--api.localhost"} {
			r.types("slipway domains move " + host + " later")
		}
		r.types("slipway status -a later", "Nothing is wrong with later.")
	})
}
