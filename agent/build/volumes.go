package build

import (
	"bytes"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"
)

// ownVolumes returns the paths that a Dockerfile itself declares with VOLUME. The finished image does not tell them
// from those of its base. Paths with variables are left out, so they count as inherited.
func ownVolumes(text []byte) (paths []string) {
	parsed, err := parser.Parse(bytes.NewReader(text))
	if err != nil {
		return nil // the engine reports it
	}
	for _, line := range parsed.AST.Children {
		for word := line.Next; word != nil && strings.EqualFold(line.Value, "volume"); word = word.Next {
			if dir := strings.Trim(word.Value, `"'`); strings.HasPrefix(dir, "/") && !strings.ContainsAny(dir, "$:") {
				paths = append(paths, dir)
			}
		}
	}
	return paths
}
