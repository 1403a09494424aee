package control

import (
	"testing"

	"slipway/api"
	"slipway/manifest"
)

func TestBothURLsHaveThePresentLogin(t *testing.T) {
	first := manifest.FirstLogin("postgres", "0ld")
	logins := api.Logins{Old: first, New: manifest.NextLogin("postgres", first, "n3w")}
	info := api.ResourceInfo{URL: "postgres://app:0ld@db/app", ReadURL: "postgres://app:0ld@db-read/app"}
	renewURLs(&info, manifest.NewRenewal(&logins, api.PasswordDone))
	if info.URL != "postgres://app_alternate:n3w@db/app" || info.ReadURL != "postgres://app_alternate:n3w@db-read/app" {
		t.Errorf("they are %s and %s", info.URL, info.ReadURL)
	}
}
