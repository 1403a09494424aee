package buildtest

import (
	"path/filepath"
	"strings"
	"testing"

	"slipway/agent/build"
	"slipway/api"
	"slipway/cmd/slipwayd/images"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// TestGoProgram builds a Go program in an image that contains the machine's own toolchain.
func TestGoProgram(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := newRack(t)
	b := newBuilder(t, r, func(c *build.Config) { c.Memory = 2 * api.GiB })
	cache := filepath.Join(t.TempDir(), "cache")
	unlock, err := programs.Images(cache)
	if err != nil {
		t.Fatal(err)
	}
	img, err := images.Golang(cache)
	unlock()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := images.Push(t.Context(), r.target, "library/golang:1.26", img); err != nil {
		t.Fatal(err)
	}
	s := source{
		"go.mod":     "module hello\n\ngo 1.26\n",
		"main.go":    "package main\n\nfunc main() { println(\"it runs\") }\n",
		"Dockerfile": "FROM golang:1.26 AS build\nWORKDIR /src\nCOPY . .\nRUN --mount=type=cache,target=/root/.cache go build -o /hello . && /hello\nFROM scratch\nCOPY --from=build /hello /hello\nENTRYPOINT [\"/hello\"]\n",
	}
	j, out := job(s)
	got, err := b.Build(t.Context(), j)
	if err != nil || !strings.Contains(out.String(), " it runs") {
		t.Fatalf("%v\n%s", err, out)
	}
	if got["web"].Size > 4<<20 {
		t.Errorf("the image has %s", got["web"].Size)
	}
	t.Log(out)
}
