package bubble

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

// TestAPublishedPasswordIsATrouble stores the manifest that an earlier version made from a template.
func TestAPublishedPasswordIsATrouble(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		text := strings.Replace(bare(1, ""), "  - MODE=\n", "  - MODE=\n  - ADMIN_PASSWORD=changeme\n  - DB_PASSWORD=secret\n", 1)
		result, err := r.ChangeManifest(r.ctx, "shop", api.ManifestChange{Kind: api.SetText, Text: text})
		r.must(result, err)
		r.types("slipway apps wait shop")
		r.trouble("variable/shop/ADMIN_PASSWORD", "published")
		r.must(r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"ADMIN_PASSWORD": "k2m4xq7vb3nd6hzt"}}))
		r.types("slipway releases promote -a shop")
		r.fine()
	})
}
