package agent

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"slipway/e2e/spoil"
	"slipway/internal/damage"
)

func TestADamagedStoreIsReplacedAndVolumesStay(t *testing.T) {
	dir := t.TempDir()
	for _, volume := range []string{"shop/web/data", "shop/web/more", "@work-1/staged/data", "blog/web"} {
		if err := os.MkdirAll(filepath.Join(dir, "volumes", volume), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	startWith := func(routes string) (repaired int) {
		t.Helper()
		repairs := damage.NewRepairs(slog.New(slog.DiscardHandler))
		if err := RepairFiles(dir, repairs); err != nil {
			t.Fatal(err)
		}
		s, err := openStore(dir)
		if err == nil {
			err = errors.Join(s.saveRoutes([]byte(routes)), s.close())
		}
		if err != nil {
			t.Fatal(err)
		}
		all, _ := repairs.List()
		return len(all)
	}
	if startWith("{}")+startWith("\x00") != 0 {
		t.Error("an intact store was repaired")
	}
	if startWith("{}") != 1 {
		t.Error("an invalid record was not noticed")
	}
	for _, way := range []spoil.Way{spoil.Truncated, spoil.Zeroed, spoil.Garbage} {
		way.File(t, filepath.Join(dir, storeFile))
		if n := startWith("{}"); n != 1 {
			t.Errorf("%s: %d repairs", way, n)
		}
	}
	if got := volumeDirectories(filepath.Join(dir, "volumes")); !slices.Equal(got, []string{"shop/web"}) {
		t.Errorf("the volumes are %q", got)
	}
}
