package releases

import (
	"testing"

	"slipway/api"
	"slipway/manifest"
)

func TestATrialGetsNoMailProvider(t *testing.T) {
	trial := &api.App{Origin: "shop", Trial: true}
	origin := &api.ReleaseSecrets{Env: map[string]string{"SMTP_HOST": "mail.example", "SMTP_PASSWORD": "secret"}}
	env := CloneEnv(trial, "services: {web: {image: app}}", origin, nil)
	if env["SMTP_HOST"] != "mail.invalid" || env["SMTP_PASSWORD"] != "withheld" || !trial.BlocksMail() {
		t.Errorf("a trial has %v; its mail ports are closed: %v", env, trial.BlocksMail())
	}
}

func TestMailSettingsNeitherEnlargeNorBreakARelease(t *testing.T) {
	o := manifest.Options{Env: map[string]string{"SMTP_HOST": "a.example", "MAIL_HOST": "b.example"}}
	for text, stored := range map[string]int{
		`services: {web: {image: app, environment: ["*"]}}`:                                                            0,
		`services: {web: {image: app, command: "send ${SMTP_HOST}"}}`:                                                  1,
		`services: {a: {image: a, port: 80, domain: "${SMTP_HOST}"}, b: {image: a, port: 80, domain: "${MAIL_HOST}"}}`: 0,
	} {
		real, err := secretsWith(text, o, nil)
		if err != nil {
			t.Fatal(err)
		}
		got, err := mailless(text, o, real)
		if err != nil || len(got.Services) != stored || got.Env["SMTP_HOST"] != "mail.invalid" {
			t.Errorf("%s gives %+v: %v", text, got, err)
		}
	}
}
