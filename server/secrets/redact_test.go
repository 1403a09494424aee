package secrets

import "testing"

// Version 0.6.0 stored the values of a Compose file in the manifest, where viewers no longer see them.
func TestASecretThatIsWrittenInAManifestIsHidden(t *testing.T) {
	all := redactions{hidden: map[string]string{}, always: map[string]string{}, public: map[string]bool{}}
	all.addManifest(`services:
  web:
    image: shop:1.2-slim
    environment: ["DB=postgres://app:pw-12345@db/shop"]
    variables: {STRIPE_KEY: sk_live_1, TITLE: My-Shop-1}
`, nil)
	got := all.replacer().Replace("sk_live_1 pw-12345 My-Shop-1 shop:1.2-slim")
	if want := "${STRIPE_KEY} *** My-Shop-1 shop:1.2-slim"; got != want {
		t.Errorf("a viewer sees %q, want %q", got, want)
	}
}
