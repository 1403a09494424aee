package secretfiles

import (
	"strings"
	"testing"
)

func TestWhichFilesHoldSecrets(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       bool
	}{
		{".env", "PORT=3000\nDEBUG=false\nLOG_LEVEL=info\nWORKERS=4\nRATE=0.5\nAUTH_ENABLED=true\n", false},
		{".env", "LOG_LEVEL=info\nDB_PASSWORD=swordfish\n", true},
		{".env", "ADMIN_PIN=4711\n", true},
		{".env", "DBPW=swordfish\n", true},
		{".env", "STRIPE=sk_live_4eC39\n", true},
		{".npmrc", "//registry.example/:_authToken=npm_abc\n", true},
		{"web/.npmrc", "fund=false\r\n_auth = \"YTpi\"\r\n", true},
		{".npmrc", "//registry.example/:_authToken=${NPM_TOKEN}\nsave-exact=true\n", false},
		{".npmrc", "#//registry.example/:_authToken=TOKEN\n_auth=\nfund=false\n", false},
		{".envrc", "use flake\nexport SECRET_KEY='abc123'\n", true},
		{".envrc", "export DATABASE_URL=postgres://shop:abc@db/shop\n", true},
		{".envrc", "dotenv\nexport PATH=$PWD/bin:$PATH\nexport AWS_PROFILE=shop-dev\n", false},
		{".envrc", "export TOKEN=\"$(pass shop)\"\nexport KEY_FILE=~/.ssh/shop\n", false},
		{".envrc.example", "export SECRET_KEY=abc123\n", false},
	} {
		if got := MayHoldSecrets(c.name) && HoldsSecrets(c.name, strings.NewReader(c.text)); got != c.want {
			t.Errorf("%s with %q: got %t", c.name, c.text, got)
		}
	}
}
