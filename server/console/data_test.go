package console

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestADatabaseSaysHowFarBackItCanBeRestored(t *testing.T) {
	u, f := newUser(t)
	tags := regexp.MustCompile(`<[^>]*>`)
	week := []api.Window{{From: f.ago(7 * day), To: f.ago(time.Hour)}}
	for _, c := range []struct {
		archive api.Archive
		dumps   bool
		want    string
	}{
		{api.Archive{Windows: week}, false, "Can be restored to any second in the last 7 days"},
		{api.Archive{Windows: append(week, api.Window{From: f.ago(time.Minute), To: f.now})}, false, "back, with gaps"},
		{api.Archive{Windows: week, Stalled: &api.Setback{}}, false, "7 days back, but not to the latest changes"},
		{api.Archive{Windows: week, Outdated: true}, false, "7 days back, but not to the latest changes"},
		{api.Archive{}, true, "Backups go back 2 days"},
		{api.Archive{}, false, "No backups yet"},
	} {
		f.rewinds, f.noDumps = &c.archive, !c.dumps
		for _, page := range []string{"apps/shop", "apps/shop/databases/database"} {
			text := tags.ReplaceAllString(u.get(page).Body.String(), "")
			if !strings.Contains(text, c.want) || strings.Contains(text, "No backups") != (c.want == "No backups yet") {
				t.Errorf("%s should say %q:\n%s", page, c.want, text)
			}
		}
	}
}

func TestADetachedDatabaseOffersOnlyWhatWorks(t *testing.T) {
	u, f := newUser(t)
	for _, f.detached = range []bool{false, true} {
		for _, page := range []string{"apps/shop/data", "apps/shop/databases/database"} {
			body := u.get(page).Body.String()
			for text, want := range map[string]bool{
				"/backup?resource=": !f.detached, "/restore-time?": !f.detached, "/restore?backup=": !f.detached,
				"Can be restored": !f.detached, "To get it back": f.detached, "/download?backup=": true,
			} {
				if strings.Contains(body, text) != want {
					t.Errorf("detached: %t; %s should have %q: %t", f.detached, page, text, want)
				}
			}
		}
	}
}
