package bubble

import (
	"strings"
	"testing"

	"slipway/api"
)

const testedApp = `services: {web: {image: app, port: 3000, environment: ["*"], test: print WHAT}}`

// deployWithVariables deploys the app shop so that it can be cloned to staging.
func (r *rack) deployWithVariables(variables, text string, resources ...string) {
	r.t.Helper()
	r.must(r.CreateApp(r.ctx, "shop"))
	r.types("slipway env set -a shop " + variables)
	r.deployImages("shop", text, append(resources, "web")...)
}

func TestACloneOrTestNeedsConsentToUseTheDataOfItsApp(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.types("slipway env shared set MAIN=postgres://app:secret@db.example/real")
		r.deployWithVariables("WHAT=@shared:MAIN", testedApp)
		refused := r.fails(api.CodeConflict, "through WHAT;")
		refused(r.tries("slipway apps clone shop --name staging --with-data"))
		refused(r.tries("slipway apps clone shop --name staging --closed"))
		refused(r.BeginClone(r.ctx, api.CloneRequest{Origin: "shop", Name: "staging"}, nil))
		r.fails(api.CodeNotFound, "staging")(r.App(r.ctx, "staging"))
		refused(r.tries("slipway test --release v2 -a shop"))

		const other = "postgres://db.example/other"
		r.types("slipway test --release v2 -a shop --env WHAT="+other, other)
		r.types("slipway test --release v2 -a shop --share-data", "db.example/real")
		said, err := r.tries("slipway apps clone shop --name staging --env WHAT=" + other)
		if err != nil || strings.Contains(said, "can change") || r.variable("staging", "WHAT") != other {
			t.Errorf("a clone with another database: %v\n%s", err, said)
		}
		r.types("slipway env set WHAT=@shared:MAIN --promote -a staging", "staging can change the data of shop")
	})
}

func TestACloneCanUseTheDatabaseThatItsOriginHides(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.deployWithVariables("A=1", withPostgres, "resource-db")
		succeeded(r, r.set("shop", map[string]string{"DB_URL": "postgres://db.example/real"}))
		r.fails(api.CodeConflict, "DB_URL")(r.tries("slipway apps clone shop --name staging"))
		r.types("slipway apps clone shop --name staging --env DB_URL=")
		r.mentions("the clone's database", r.variable("staging", "DB_URL"), "@resource-db:")
	})
}

func TestAnAppWithoutAMailboxKeepsItsProviderToItself(t *testing.T) {
	const provider = "smtp://shop:secret@mail.example:26"
	for flag, want := range map[string]string{"": "smtp://mail.invalid:25 withheld", "--send-mail": provider + " key"} {
		inBubble(t, []string{"n1"}, func(r *rack) {
			r.types("slipway env shared set RELAY=" + provider)
			r.deployWithVariables("WHAT=@shared:RELAY RESEND_API_KEY=key", testedApp)
			r.types("slipway test --release v2 --live -a shop", "smtp://mail.invalid:25")
			said, err := r.tries("slipway apps clone shop --name staging " + flag)
			r.must(nil, err)
			got := r.variable("staging", "WHAT") + " " + r.variable("staging", "RESEND_API_KEY")
			if got != want || strings.Contains(said, "placeholders in RESEND_API_KEY, WHAT") != (flag == "") {
				t.Errorf("the clone has %s, want %s:\n%s", got, want, said)
			}
			r.mentions("the app's provider", r.variable("shop", "WHAT"), provider)
		})
	}
}

func TestAPreviewDoesNotGetProductionFromTheManifest(t *testing.T) {
	const text = `resources: {mail: {type: smtp}}
services: {web: {image: app, port: 3000, environment: [DB_HOST=db.example, SMTP_HOST=mail.example]}}
`
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := r.newForge()
		defer f.stop()
		f.becomes(f.connect(api.GitSettings{}), api.RunLive, "success")
		f.becomes(f.approve(f.push(text)), api.RunLive, "success")
		r.must(nil, r.EnablePreviews(r.ctx, "shop", api.PreviewSettings{}, nil, nil))
		run := f.becomes(f.propose(1, 1, text+"# one"), api.RunFailed, "failure")
		r.mentions("the run", run.Message, "could write to the data of shop through DB_HOST")

		r.types("slipway previews enable DB_HOST=previews.example -a shop")
		f.becomes(f.propose(1, 1, text+"# two"), api.RunLive, "success")
		r.mentions("the preview's mail server", r.variable("shop-pr-1", "SMTP_HOST"), "resource-mail")
	})
}
