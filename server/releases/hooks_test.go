package releases

import "testing"

func TestWhichChangesLeadToAnotherDatabase(t *testing.T) {
	for _, c := range []struct {
		name, from, to string
		other          bool
	}{
		{"DATABASE_URL", "postgres://u:p@old/shop", "postgres://u:p@new/shop", true},
		{"DATABASE_URL", "postgres://u:p@db/shop", "postgres://u:p@db/other", true},
		{"DATABASE_URL", "", "postgres://u:p@db/shop", true},
		{"DATABASE_URL", "postgres://u:p@db/shop", "postgres://v:q%40r@db/shop?sslmode=require", false},
		{"SPRING_DATASOURCE_URL", "jdbc:mysql://old/shop", "jdbc:mysql://new/shop", true},
		{"DB_HOST", "old", "new", true},
		{"PGDATABASE", "old", "new", true},
		{"DB_PASSWORD", "old", "new", false},
		{"DB_USERNAME", "old", "new", false},
		{"SENTRY_DSN", "https://k@old/1", "https://k@new/1", false},
	} {
		changes := NewChanges(map[string]string{c.name: c.from}, map[string]string{c.name: c.to})
		if got := namesOtherDatabase(changes); got != c.other {
			t.Errorf("%s from %q to %q leads to another database: %t", c.name, c.from, c.to, got)
		}
	}
}
