package source

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/source/compose"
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
		if err := c.remember(shop, "R1", values); err != nil {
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

// TestACheckoutSendsAValueAgainIfItsDeploymentFailed: the app is back at its old value, which is no change by somebody
// else.
func TestACheckoutSendsAValueAgainIfItsDeploymentFailed(t *testing.T) {
	shop := api.AppInfo{Name: "shop"}
	for _, c := range []struct {
		name, inApp, want string
		failed            []api.ReleaseID
	}{
		{"rolled back by a user", "old", "new", nil},
		{"failed", "old", "old", []api.ReleaseID{"R2"}},
		{"failed, and the app has kept the value", "new", "new", []api.ReleaseID{"R2"}},
	} {
		here := &checkout{home: t.TempDir(), dir: "/shop"}
		for i, value := range []string{"old", "new"} {
			values := map[string]string{"PASS": value, compose.InFile + "PASS": value}
			if err := here.remember(shop, []api.ReleaseID{"R1", "R2"}[i], values); err != nil {
				t.Fatal(err)
			}
		}
		here.failed, here.env = c.failed, map[string]string{"PASS": c.inApp}
		for _, key := range []string{"PASS", compose.InFile + "PASS"} {
			if same, _ := here.load(shop).had(key, c.want); !same {
				t.Errorf("%s: the last deployment did not have %s=%s", c.name, key, c.want)
			}
		}
	}
}
