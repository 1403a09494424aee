package real

import (
	"os/exec"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestGitMask gives a preview the data of its app, which the code of the pull request sees only when they are masked.
func TestGitMask(t *testing.T) {
	need.Long(t)
	f := startForge(t, rig.Config{Place: rig.InOneProcess})
	f.BaseImages("postgres")
	f.addHost("1s")
	c := f.newRepository("shop")
	c.write("slipway.yml", "resources: {db: {type: postgres, image: postgres}}\n"+pageManifest+`    resources: [db]
  tools:
    image: postgres
    resources: [db]
    scale: {count: 0}
`)
	first := c.begin()
	c.Must("git", "connect", "ann/shop", "-a", "shop")
	c.awaitRun("shop", "shop", first, api.RunLive)
	sql := func(app, text string) string {
		return c.Must("run", "tools", "-a", app, "--", "sh", "-c", `psql "$DB_URL" -Atc "`+text+`"`)
	}
	sql("shop", "create table people as select 'ann' || '-in-production' as name")
	c.Must("resources", "backup", "db", "-a", "shop")
	c.Must("previews", "enable", "-a", "shop", "--service", "tools", "--mask", "false")
	second := c.commit("two")
	c.push("feature")
	c.call("ann", "POST /pulls", `{"base": "main", "head": "feature", "title": "two"}`, nil)
	if run := c.awaitRun("shop", "shop-pr-1", second, api.RunFailed); !strings.Contains(run.Message, "mask command") {
		t.Fatalf("%+v", run)
	}
	c.Must("previews", "enable", "-a", "shop", "--mask", `psql "$DB_URL" -c "update people set name = 'masked'"`)
	c.Must("git", "deploy", "-a", "shop", "--pull", "1")
	if preview, own := sql("shop-pr-1", "table people"), sql("shop", "table people"); !strings.Contains(preview, "masked") ||
		!strings.Contains(own, "ann") {
		t.Errorf("the preview has %q, the app %q", preview, own)
	}
	c.awaitRun("shop", "shop-pr-1", second, api.RunLive)
	// A superuser can read the files of the database, with its dead tuples and its WAL.
	inFiles := func(app string) bool {
		said := sql(app, "checkpoint; create temp table found (file text); "+
			"copy found from program 'grep -rla ann-in-pro[d]uction . || true'; select 'files: ' || count(*) from found")
		if !strings.Contains(said, "files: ") {
			t.Fatal(said)
		}
		return !strings.Contains(said, "files: 0")
	}
	if preview, own := inFiles("shop-pr-1"), inFiles("shop"); preview || !own {
		t.Errorf("the row of production is in the files of the preview: %t, and of the app: %t", preview, own)
	}
	records, err := c.VolumeRecords(t.Context(), "shop-pr-1")
	if err != nil || len(records) != 1 || len(records[0].Older) > 0 {
		t.Errorf("the preview has an older generation: %+v, %v", records, err)
	}
	found, _ := exec.Command("sh", "-c", `grep -rlas ann-in-production "$0"/volumes "$0"/*/volumes`, c.Servers()[0].Data).Output()
	if files := string(found); !strings.Contains(files, "/shop/") || strings.Contains(files, "/shop-pr-1") {
		t.Errorf("on the node, the row of production is in:\n%s", files)
	}
}
