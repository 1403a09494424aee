package databases

import (
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/internal/engines"
)

// TestBetween: data go to a database elsewhere and come from there, where the user is no superuser and objects have other
// owners. An export that fails replaces nothing.
func TestBetween(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for kind, c := range map[string]struct{ url, prepare, far, row string }{
		"postgres": {
			"postgres://far:away@192.0.2.1:5432/shop?sslmode=disable",
			"CREATE ROLE far LOGIN CREATEDB PASSWORD 'away'; CREATE DATABASE shop OWNER far;",
			"psql -XqAt -U far shop", "public.a|",
		},
		"mariadb": {
			"mysql://far:away@192.0.2.1:3306/shop",
			"CREATE DATABASE shop; GRANT ALL ON shop.* TO far IDENTIFIED BY 'away';",
			"mariadb -NB -ufar -paway -h 192.0.2.1 shop", "a|",
		},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := start(t, kind)
			s.must(s.tools.Console, c.prepare+"CREATE TABLE a AS SELECT 1 n; CREATE VIEW v AS SELECT n FROM a;")
			there, err := engines.Elsewhere(kind, c.url)
			if err != nil {
				t.Fatal(err)
			}
			out, count := s.tools.Between(true)
			in, _ := s.tools.Between(false)
			s.must(out, engines.LoginText(there))
			if got := s.must(c.far, "INSERT INTO a VALUES (2); SELECT count(*) FROM v"); got != "2\n" {
				t.Errorf("elsewhere there are %q rows", got)
			}
			if got := s.must(count, engines.LoginText(there)); got != c.row+"1\n=\n"+c.row+"2\n" {
				t.Errorf("the counts are %q", got)
			}
			s.must(in, engines.LoginText(there))
			s.answers("SELECT count(*) FROM a", "2")
			s.fails(in, strings.Replace(engines.LoginText(there), "away", "wrong", 1), "the dump is empty")
			s.answers("SELECT count(*) FROM a", "2")
		})
	}
}
