package bubble

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// TestTheRackLooksForUpdatesEachNight: only for an app that asks, and without a trace if there are none.
func TestTheRackLooksForUpdatesEachNight(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const services = "services: {web: {image: web}}\n"
		succeeded(r, r.deploy("asks", services+"updates: true\n"))
		succeeded(r, r.deploy("plain", services))
		time.Sleep(25 * time.Hour) // virtual time
		for app, looks := range map[api.AppName]bool{"asks": true, "plain": false} {
			events, _ := r.tries("slipway events --last 100 -a " + string(app))
			proposals, err := r.Proposals(r.ctx, app)
			if strings.Contains(events, "look for new images") != looks || err != nil || len(proposals) > 0 {
				t.Errorf("%s has the proposals %+v, %v, and these events:\n%s", app, proposals, err, events)
			}
		}
	})
}
