package console

import (
	"regexp"
	"strings"
	"testing"

	"slipway/api"
)

var (
	menuEntry = regexp.MustCompile(`<li( class="related")?><a href="/console/apps/([\w-]+)"`)
	listEntry = regexp.MustCompile(`<th scope="row"( class="related")?><a href="/console/apps/([\w-]+)">[\w-]+</a>[^:]`)
)

// listedApps returns the apps on the first page in their order, with a + before those that stand under another.
func listedApps(u user, entry *regexp.Regexp) string {
	var names []string
	for _, m := range entry.FindAllStringSubmatch(u.get("").Body.String(), -1) {
		names = append(names, map[bool]string{true: "+"}[m[1] != ""]+m[2])
	}
	return strings.Join(names, " ")
}

func TestStagingAndPreviewsStandUnderProduction(t *testing.T) {
	u, f := newUser(t)
	preview := &api.PreviewOf{App: "a", Pull: 7}
	for want, apps := range map[string][]api.AppInfo{
		"c +a +d b": {{Name: "a"}, {Name: "b"}, {Name: "c", PromotesFrom: "a"}, {Name: "d", Preview: preview}},
		"m +s +c":   {{Name: "c", Origin: "m"}, {Name: "m", PromotesFrom: "s"}, {Name: "s"}},
		"b +a":      {{Name: "a"}, {Name: "b", Origin: "a", PromotesFrom: "a"}},
		"a +c b":    {{Name: "a"}, {Name: "b"}, {Name: "c", Origin: "a"}},
		"b d":       {{Name: "b", PromotesFrom: "hidden"}, {Name: "d", Preview: preview}},
		"y +x":      {{Name: "x", Origin: "y"}, {Name: "y", Origin: "x"}},
		"x":         {{Name: "x", Origin: "x"}},
	} {
		f.listed = apps
		if menu, list := listedApps(u, menuEntry), listedApps(u, listEntry); menu != want || list != want {
			t.Errorf("the menu has %q and the list %q, want %q", menu, list, want)
		}
	}

	f.listed = []api.AppInfo{{Name: "a"}, {Name: "b"}, {Name: "c", Origin: "b"}}
	f.troubles = []api.Trouble{{App: "c"}}
	if got := listedApps(u, listEntry); got != "b +c a" {
		t.Errorf("with a trouble of c, the list has %q", got)
	}
}
