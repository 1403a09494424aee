package cluster

import (
	"archive/tar"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/errgroup"

	"slipway/api/client"
	"slipway/cmd/slipwayd/images"
	"slipway/e2e/bench"
	"slipway/e2e/rig"
)

var (
	imageMB     = flag.Int64("image-mb", 1000, "the size of the files in the image of TestBenchImage")
	imageRounds = flag.Int("image-rounds", 1, "how often TestBenchImage measures")
	imageBeside = flag.String("image-beside", "", "a directory with other programs, which TestBenchImage measures too")
)

const imageLayers, imageNodes = 5, 3

// TestBenchImage measures a large image from its promotion until a copy on each of three nodes has answered. The floor
// copies its layers three times with cp and unpacks them with tar, without a network, checksums or containers.
func TestBenchImage(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_IMAGE")
	large := newLargeImage(t)
	var ours, others, floors []float64
	for range *imageRounds {
		floors = append(floors, large.copyAndUnpack(t))
		t.Logf("cp and tar: %.1f s", floors[len(floors)-1])
		t.Run("rack", func(t *testing.T) { ours = append(ours, large.promote(t, "")) })
		if *imageBeside != "" {
			t.Run("beside", func(t *testing.T) { others = append(others, large.promote(t, *imageBeside)) })
		}
	}
	if t.Failed() {
		return
	}
	const floor = "cp and tar, three times at once"
	report.Add("image_over_unpacking", bench.Median(ours), "s", floor, bench.Median(floors),
		fmt.Sprintf("%d MB in %d files, %d MB with zstd, until three nodes answer; in turns %.1f and %.1f",
			*imageMB, large.files, large.packed/1e6, ours, floors))
	if others != nil {
		report.Add("image_beside", bench.Median(others), "s", floor, bench.Median(floors), fmt.Sprintf("%.1f", others))
	}
}

// largeImage is busybox with copies of Go's own directory: sources, test data and programs.
type largeImage struct {
	v1.Image
	layers []string
	files  int
	packed int64 // bytes
}

func newLargeImage(t *testing.T) *largeImage {
	t.Helper()
	root, err := exec.Command("go", "env", "GOROOT").Output()
	succeeds(t, err)
	l := &largeImage{}
	l.Image, err = images.Busybox()
	succeeds(t, err)
	for i := range imageLayers {
		file := filepath.Join(t.TempDir(), "layer.tar.zst")
		l.write(t, file, fmt.Sprint("go", i), os.DirFS(strings.TrimSpace(string(root))))
		layer, err := tarball.LayerFromFile(file, tarball.WithMediaType(types.OCILayerZStd))
		succeeds(t, err)
		l.Image, err = mutate.AppendLayers(l.Image, layer)
		succeeds(t, err)
		size, err := layer.Size()
		succeeds(t, err)
		l.layers, l.packed = append(l.layers, file), l.packed+size
	}
	return l
}

// write writes a layer, compressed like those of a build. It repeats the files of a tree until it has its size.
func (l *largeImage) write(t *testing.T, file, prefix string, tree fs.FS) {
	t.Helper()
	out, err := os.Create(file)
	succeeds(t, err)
	defer out.Close()
	packer, err := zstd.NewWriter(out)
	succeeds(t, err)
	archive := tar.NewWriter(packer)
	for left, turn := *imageMB*1e6/imageLayers, 0; left > 0; turn++ {
		succeeds(t, fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
			if err != nil || left <= 0 || !entry.IsDir() && !entry.Type().IsRegular() {
				return err
			}
			header := &tar.Header{Name: filepath.Join(fmt.Sprint(prefix, "-", turn), name), Mode: 0o755, Typeflag: tar.TypeDir}
			if entry.IsDir() {
				return archive.WriteHeader(header)
			}
			text, err := fs.ReadFile(tree, name)
			succeeds(t, err)
			header.Typeflag, header.Size = tar.TypeReg, min(int64(len(text)), left)
			succeeds(t, archive.WriteHeader(header))
			left, l.files = left-header.Size, l.files+1
			_, err = archive.Write(text[:header.Size])
			return err
		}))
	}
	succeeds(t, archive.Close())
	succeeds(t, packer.Close())
}

// copyAndUnpack returns the seconds of the floor.
func (l *largeImage) copyAndUnpack(t *testing.T) float64 {
	t.Helper()
	dir := t.TempDir()
	defer os.RemoveAll(dir)
	syscall.Sync()
	began := time.Now()
	var nodes errgroup.Group
	for node := range imageNodes {
		nodes.Go(func() error {
			const script = `mkdir "$0" && cd "$0" && for layer; do cp "$layer" copy && tar --zstd -xf copy || exit; done`
			args := append([]string{"-c", script, filepath.Join(dir, fmt.Sprint(node))}, l.layers...)
			if out, err := exec.Command("sh", args...).CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	}
	succeeds(t, nodes.Wait())
	return time.Since(began).Seconds()
}

// promote returns the seconds that a new rack takes, with the programs of a directory or else the present ones.
func (l *largeImage) promote(t *testing.T, bin string) float64 {
	r := start(t, bin, 1, imageNodes)
	registry, err := r.Registry()
	r.check(err)
	_, err = images.Push(t.Context(), registry, "library/large:latest", l.Image)
	r.check(err)
	r.Must("apps", "create", "large")
	r.Must("build", "-a", "large", r.source(fmt.Sprintf(`services:
  web:
    image: large
    command: mkdir /www && hostname >/www/index.html && exec httpd -f -p 8000 -h /www
    port: 8000
    scale: {count: %d}
`, imageNodes)))
	web := rig.HTTP(r.Nodes()[0].Host.Addr().String())
	defer web.CloseIdleConnections()
	syscall.Sync()
	began, answered := time.Now(), map[string]bool{}
	r.Must("releases", "promote", "--wait=false", "-a", "large")
	for pace := time.Tick(20 * time.Millisecond); len(answered) < imageNodes; <-pace {
		if time.Since(began) > 4*time.Minute {
			t.Fatalf("only these copies answer: %v", answered)
		}
		if answer, err := web.Get(fmt.Sprintf("https://web.large.%s:%d/", rig.Domain, r.HTTPS)); err == nil {
			name, err := io.ReadAll(answer.Body)
			if answer.Body.Close(); err == nil && answer.StatusCode == http.StatusOK {
				answered[string(name)] = true
			}
		}
	}
	took := time.Since(began).Seconds()
	list, err := r.Processes(t.Context(), client.ProcessFilter{App: "large", Service: "web"})
	r.check(err)
	nodes := map[string]bool{}
	for _, p := range list {
		nodes[string(p.Node)] = true
	}
	if len(nodes) != imageNodes {
		t.Errorf("the copies run on %v", nodes)
	}
	t.Logf("%.1f s; the peak of an agent is %.0f MB", took, r.peak(r.Nodes()[0]))
	return took
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
