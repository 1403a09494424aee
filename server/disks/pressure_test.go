package disks

import (
	"testing"

	"slipway/api"
	"slipway/internal/space"
)

func TestGarbageThatIsAboutToGoCostsNoRelease(t *testing.T) {
	full := space.Disk{Size: 100}
	uses := []api.DiskUse{
		{Kind: api.DiskGarbage, Size: 20},
		{Kind: api.DiskImages, App: "shop", Size: 9, Reclaimable: 8},
	}
	if len(space.Losses(full, uses)) == 0 {
		t.Fatal("a full disk keeps its old releases")
	}
	if cuts := space.Losses(withoutGarbage(full, uses), uses); len(cuts) > 0 {
		t.Errorf("%v is deleted", cuts)
	}
}
