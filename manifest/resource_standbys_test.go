package manifest

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

func TestCopies(t *testing.T) {
	for _, c := range []struct {
		resource string
		format   uint32
		copies   int
		warning  string
	}{
		{"postgres, options: {}", 0, 0, ""},
		{"postgres, options: {durable: true}", 0, 3, ""},
		{"postgis, options: {durable: yes, copies: 4}", 0, 4, ""},
		{"postgres, options: {copies: 2}", 0, 2, "commits are on one disk only"},
		{"postgres, options: {durable: true, copies: 9}", 0, 3, "from 1 to 5; it gets 3"},
		{"postgres, options: {durable: maybe}", 0, 0, "true or false"},
		{"postgres, options: {durable: true}", 11, 0, "slipway rack upgrade --finish"},
		{"mysql, options: {durable: true}", 0, 0, "only postgres and postgis have standbys"},
	} {
		m, err := Load("resources: {db: {type: "+c.resource+"}}\nservices: {web: {image: a, resources: [db]}}",
			Options{Format: c.format, Passwords: map[api.ResourceName]string{"db": "secret"}})
		if err != nil {
			t.Fatalf("%s: %v", c.resource, err)
		}
		warnings := fmt.Sprint(m.Warnings)
		if got := m.Resources[0].Service.Spec.Copies; got != c.copies || !strings.Contains(warnings, c.warning) ||
			c.warning == "" && strings.Contains(warnings, "resource db") {
			t.Errorf("%s has %d copies, and the warnings %s", c.resource, got, warnings)
		}
		want := ""
		if c.copies > 1 {
			want = "postgres://app:secret@resource-db-read:5432/app?sslmode=disable"
		}
		if got := m.Services[0].Env["DB_READ_URL"]; got != want {
			t.Errorf("%s has the read URL %q", c.resource, got)
		}
	}
}
