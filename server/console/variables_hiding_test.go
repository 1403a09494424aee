package console

import (
	"testing"

	"slipway/api"
)

func TestOnlyAVariableThatHidesAResourceIsWarnedOf(t *testing.T) {
	r := &api.ReleaseInfo{
		Manifest: `{resources: {db: {type: postgres}, mail: {type: smtp}},
services: {web: {image: app, resources: [db, mail], environment: ["*"]}}}`,
		Supplied: []api.SuppliedVariable{{Name: "DB_URL", Resource: "db"}, {Name: "MAIL_URL", Resource: "mail"}},
	}
	for name, want := range map[string]int{"DB_URL": 1, "DB_HOST": 1, "MAIL_HOST": 1, "MAIL_URL": 0, "API_URL": 0} {
		if got := hiding(r, map[string]string{name: "x://localhost"}); len(got) != want {
			t.Errorf("%s gets the warnings %q, want %d", name, got, want)
		}
	}
}
