package source

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestACheckoutRemembersItsValues(t *testing.T) {
	home, dir := t.TempDir(), t.TempDir()
	clone := func() *checkout {
		if err := os.RemoveAll(filepath.Join(dir, ".git")); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command("git", "init", dir).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return openCheckout(map[string]string{"HOME": home}, dir, gitIn(t.Context(), &Silent{}, dir))
	}
	c, shop := clone(), api.AppInfo{Name: "shop", Created: time.Unix(1, 0)}
	for _, values := range []map[string]string{{"PASS": "hunter2"}, {"OTHER": "1"}} {
		if err := c.remember(shop, values); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(what string, c *checkout, app api.AppInfo, value string, wantSame, wantKnown bool) {
		t.Helper()
		if same, known := c.load(app).had("PASS", value); same != wantSame || known != wantKnown {
			t.Errorf("%s: same %t, known %t", what, same, known)
		}
	}
	expect("the same value", c, shop, "hunter2", true, true)
	expect("another value", c, shop, "hunter3", false, true)
	expect("an app of another rack", c, api.AppInfo{Name: "shop", Created: time.Unix(2, 0)}, "hunter2", false, false)
	if text, err := os.ReadFile(c.path(shop)); err != nil || strings.Contains(string(text), "hunter2") {
		t.Errorf("the record is %s: %v", text, err)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("the checkout has %v: %v", files, err)
	}
	expect("a new clone at the same path", clone(), shop, "hunter2", false, false)
}
