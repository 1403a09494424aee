package buckets

import (
	"fmt"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// The library decides how objects and their metadata are stored, so an update of it could leave them unreadable. An
// app gets the new server with its next build, and the old one again with a rollback.
func TestObjectsOpenAcrossReleases(t *testing.T) {
	need.Long(t)
	released, current, dir := programs.LastRelease().Box(t), programs.Box(t), t.TempDir()
	stored := map[string][]byte{}
	for round, program := range []string{released, current, released} {
		s := startProgram(t, program, dir)
		for key, data := range stored {
			s.has(key, data)
		}
		for key, data := range map[string][]byte{
			"replaced":                         text(round, 10),
			fmt.Sprint(round, "/empty"):        {},
			fmt.Sprint(round, "/ä ö+%20?#&"):   text(round, 10),
			fmt.Sprint(round, "/in/its/parts"): make([]byte, 11<<20),
		} {
			must(t, s.put(key, data))
			stored[key] = data
		}
		s.kill()
	}
}
