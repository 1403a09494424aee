package build

import (
	"slices"
	"testing"
)

func TestOwnVolumes(t *testing.T) {
	for text, want := range map[string][]string{
		"FROM postgres\nCOPY a /b":                       nil,
		"FROM x\nvolume /a \"/b\"\nVOLUME [\"/c d\"]":    {"/a", "/b", "/c d"},
		"FROM x\nVOLUME $DATA /$HOME/x\nRUN echo VOLUME": nil,
		"": nil,
	} {
		if got := ownVolumes([]byte(text)); !slices.Equal(got, want) {
			t.Errorf("%q declares %q, want %q", text, got, want)
		}
	}
}
