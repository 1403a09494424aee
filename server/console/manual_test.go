package console

import (
	"path"
	"regexp"
	"strings"
	"testing"

	"slipway/docs"
)

// TestLinksIntoTheManual: those of the tabs, and those between its pages as the console shows them.
func TestLinksIntoTheManual(t *testing.T) {
	shown := map[string]string{}
	for name, source := range docs.Pages() {
		html, err := renderManual(name, []byte(source))
		if err != nil {
			t.Fatal(err)
		}
		shown[name] = string(html)
	}
	for tab, name := range manualPages {
		if shown[name] == "" {
			t.Errorf("the tab %s links to %s, which does not exist", tab, name)
		}
	}
	links, found := regexp.MustCompile(`href="([^":#]*)#?([^":]*)"`), 0
	for name, html := range shown {
		for _, link := range links.FindAllStringSubmatch(html, -1) {
			found++
			to := name
			if link[1] != "" {
				to = path.Join(path.Dir(name), link[1])
			}
			if !strings.Contains(shown[to], ` id="`+link[2]) {
				t.Errorf("%s has a dead link: %s", name, link[0])
			}
		}
	}
	if found < 500 {
		t.Errorf("only %d links", found)
	}
}
