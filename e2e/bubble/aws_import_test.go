package bubble

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/awsfake"
)

// TestAnImportedAppGetsItsDataAtAWSFirst: the imported build has no client programs, and its resources no services.
func TestAnImportedAppGetsItsDataAtAWSFirst(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		r.must(r.CreateApp(r.ctx, "shop"))
		b := r.importImages("shop",
			"resources: {db: {type: rds-postgres}}\nservices: {web: {build: ., resources: [db]}}", "web")
		r.must(r.PromoteResources(r.ctx, "shop", string(b.Release)))
		r.await("the database", time.Hour, func() bool {
			db, err := r.Resource(r.ctx, "shop", "db")
			return err == nil && db.Status == "running"
		})
		if services, err := r.Services(r.ctx, "shop"); err != nil || len(services) > 0 {
			t.Errorf("before its data is loaded, the app has the services %v: %v", services, err)
		}
		r.must(nil, r.Import(r.ctx, "shop", "db", strings.NewReader("dump of app\ncomplete\n")))
		succeeded(r, r.promote("shop", ""))
		if _, err := r.PromoteResources(r.ctx, "shop", ""); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("starting only the resources of an app that serves: %v", err)
		}
	})
}
