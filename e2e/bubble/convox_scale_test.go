package bubble

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"slipway/api/client"
)

// TestConvoxSetsLimitsOfAutoscaling: --min and --max move the limits within which the load decides, also for later
// releases. Limits that cannot work are refused, and change nothing.
func TestConvoxSetsLimitsOfAutoscaling(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		text := strings.Replace(bare(1, ""), "scale: 1", "scale: {count: 1-3, cpu: 50, memory: 64, targets: {memory: 90, requests: 100}}", 1)
		succeeded(r, r.deploy("shop", text))
		scale := func(form string, status int, want string) {
			t.Helper()
			values, err := url.ParseQuery(form)
			r.must(values, err)
			c.expect(ask{row: "PUT /apps/{app}/services/{service}", path: "/apps/shop/services/web", form: values, status: status, want: want})
		}
		has := func(count int, end string) {
			t.Helper()
			r.await(fmt.Sprint(count, " copies"), time.Minute, func() bool {
				all, err := r.Services(r.ctx, "shop")
				return err == nil && all[0].Ready == count && all[0].Count == count
			})
			c.expect(ask{row: "GET /apps/{app}/services", path: "/apps/shop/services", want: fmt.Sprintf(`"count":%d,.*\]%s}\]`, count, end)})
		}
		limits := func(low, high int) string {
			return fmt.Sprintf(`,"min":%d,"max":%d,"autoscale":{"enabled":true,"mem-threshold":90,"custom-triggers":1}`, low, high)
		}
		has(1, limits(1, 3))
		scale("max=10", 200, "^ok")
		has(1, limits(1, 10))
		scale("min=4&max=6", 200, "^ok")
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
		has(4, limits(4, 6))
		scale("min=7", 400, "min 7 is more than max 6; set both")
		scale("max=3", 400, "min 4 is more than max 3; set both")
		scale("min=0", 400, "cannot sleep, so min must be 1 or more")
		has(4, limits(4, 6))
		scale("count=1", 200, "^ok")
		has(1, "")
		scale("min=2", 200, "^ok")
		has(2, limits(2, 6))
		r.must(r.Scale(r.ctx, "shop", "web", client.Scale{Reset: true}))
		has(1, limits(1, 3))

		succeeded(r, r.deploy("shop", bare(1, "")))
		scale("max=10", 400, `^service "web" is not autoscaled`)
		has(1, "")
	})
}
