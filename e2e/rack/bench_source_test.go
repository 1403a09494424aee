package rack

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/e2e/bench"
)

var sourceFiles = flag.Int("source-files", 100_000, "how many files the source of TestBenchSource has")

// TestBenchSource measures deployments of a large source in which one file changes. The rows go to the file in
// SLIPWAY_BENCH_SOURCE.
func TestBenchSource(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_SOURCE")
	r := start(t)
	r.BaseImages("busybox")
	t.Setenv("XDG_CACHE_HOME", t.TempDir()) // for the index of the CLI
	dir := filepath.Join(r.Dir, "hello")
	size := largeSource(t, dir, *sourceFiles)
	edits := 0
	edit := func(file string) string {
		edits++
		text := fmt.Sprintf("edit %04d", edits)
		writeFile(t, filepath.Join(dir, file), text)
		return text
	}
	deploy := func(file string) (time.Duration, string) {
		text, began := edit(file), time.Now()
		out := r.Must("deploy", dir, "-a", "hello", "--wait=false")
		r.answers("hello", "/"+file, text)
		took := time.Since(began)
		t.Logf("%s: %s\n%s", file, took, out)
		r.alone("hello")
		return took, out
	}
	alone := func(file string) time.Duration {
		edit(file)
		began := time.Now()
		buildAlone(t, r, dir, edits)
		return time.Since(began)
	}
	first, _ := deploy("index.html")
	alone("index.html") // the engine gets its copy of this context
	var ours, plain []time.Duration
	var out string
	for range 3 {
		took, said := deploy("index.html")
		ours, plain, out = append(ours, took), append(plain, alone("index.html")), said
	}
	second := bench.Median(ours).Seconds()
	rows.Add("source_over_buildkit", second, "s", "build by BuildKit alone", bench.Median(plain).Seconds(), fmt.Sprintf(
		"deploy to the first answer; %d files of %d MB, and the changed one has a COPY of its own; median of 3; %s; "+
			"BuildKit is on the machine of the files, and starts nothing",
		*sourceFiles, size/1e6, regexp.MustCompile(`Uploading source.*`).FindString(out)))
	rows.Add("source_first", first.Seconds(), "s", "", 0, "the first deploy of that source, whose image has all files")
}

// largeSource writes examples/hello with many files of text in its image, and returns their size.
func largeSource(t *testing.T, dir string, files int) (size int) {
	t.Helper()
	if err := os.CopyFS(dir, os.DirFS("../../examples/hello")); err != nil {
		t.Fatal(err)
	}
	dockerfile := filepath.Join(dir, "Dockerfile")
	writeFile(t, dockerfile, strings.Replace(string(readFile(t, dockerfile)), "COPY", "COPY lib /www/lib\nCOPY", 1))
	random := rand.New(rand.NewPCG(1, 2))
	words := make([]string, 2000)
	for i := range words {
		words[i] = fmt.Sprintf("%x ", random.Uint32())
	}
	for i := range files {
		folder := filepath.Join(dir, "lib", fmt.Sprint("package", i/500), fmt.Sprint("part", i/20))
		if i%20 == 0 {
			if err := os.MkdirAll(folder, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		var text strings.Builder
		for range 20 + random.IntN(180) {
			text.WriteString(words[random.IntN(1+random.IntN(len(words)))])
		}
		writeFile(t, filepath.Join(folder, fmt.Sprintf("file%d.js", i)), text.String())
		size += text.Len()
	}
	return size
}
