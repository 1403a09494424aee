package bubble

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/awsfake"
)

// moving returns a manifest with a database in the rack and one at AWS, whose service uses a part of them.
func moving(links string) string {
	return "resources:\n  database: {type: postgres}\n  database-aws: {type: rds-postgres}\n  cache: {type: redis}\n" +
		strings.Replace(bare(1, ""), "  web:\n", "  web:\n    resources: ["+links+"]\n", 1)
}

// TestADatabaseMovesToAWS: the data are copied from the rack to AWS while the app is paused, and then the service finds
// them there under the name that it knows. If the copy breaks, there is an error, and nothing is imported.
func TestADatabaseMovesToAWS(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		succeeded(r, r.deploy("shop", moving("database")))
		r.await("database at AWS", 15*time.Minute, func() bool {
			return strings.Contains(r.resources("shop"), "database-aws running")
		})
		if got := r.variable("shop", "DATABASE_URL"); !strings.Contains(got, "@resource-database:5432") {
			t.Errorf("before, the service uses %q", got)
		}
		r.must(r.PauseApp(r.ctx, "shop", api.Pause{Wait: time.Minute}))

		if _, err := r.CopyData(r.ctx, "shop", "database", "cache"); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "cannot take the data of database") {
			t.Errorf("from postgres to redis: %v", err)
		}
		out, err := r.CopyData(r.ctx, "shop", "database", "database-aws")
		if want := api.Bytes(len("dump of app at \ncomplete\n")); err != nil || out.Size != want {
			t.Errorf("%d bytes were copied, want %d: %v", out.Size, want, err)
		}
		back, err := r.CopyData(r.ctx, "shop", "database-aws", "database")
		if err != nil || back.Size <= out.Size || back.Undo == "" {
			t.Errorf("back from AWS, the result is %+v: %v", back, err)
		}

		succeeded(r, r.deploy("shop", moving(`"database-aws:DATABASE_URL", "database-aws:DATABASE_HOST"`)))
		r.must(r.ResumeApp(r.ctx, "shop", ""))
		if got := r.variable("shop", "DATABASE_URL"); !strings.Contains(got, r.variable("shop", "DATABASE_HOST")) || !strings.HasSuffix(got, "sslmode=require") {
			t.Errorf("after the move, the service uses %q", got)
		}

		db, err := r.Resource(r.ctx, "shop", "database")
		r.must(db, err)
		time.AfterFunc(5*time.Second, func() { r.must(nil, r.StopProcess(r.ctx, "shop", db.Process)) }) // half the dump is out
		const want = "export of resource database ended with code 137: it gave no reason; see: slipway resources info database -a shop; nothing was imported into database-aws"
		if _, err := r.CopyData(r.ctx, "shop", "database", "database-aws"); err == nil || err.Error() != want {
			t.Errorf("the database has ended during the copy: %v, want %s", err, want)
		}
	})
}
