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
)

const imageLayers, imageNodes = 5, 3

// TestBenchImage measures a large image from its promotion until a copy on each of three nodes has answered. The floor
// copies its layers three times with cp and unpacks them with tar, without a network, checksums or containers. Then
// that image replaces a small one, at once, after a wait, and as the base of a Dockerfile.
func TestBenchImage(t *testing.T) {
	report := bench.To(t, "SLIPWAY_BENCH_IMAGE")
	large := newLargeImage(t)
	var ours, floors []float64
	for range *imageRounds {
		floors = append(floors, large.copyAndUnpack(t))
		t.Run("new", func(t *testing.T) {
			app := large.newApp(t)
			app.build("large")
			ours = append(ours, app.promote("large", imageNodes))
		})
	}
	if t.Failed() {
		return
	}
	pull := bench.Median(ours)
	report.Add("image_over_unpacking", pull, "s", "cp and tar, three times at once", bench.Median(floors),
		fmt.Sprintf("%d MB in %d files, %d MB with zstd, until three nodes answer; in turns %.1f and %.1f",
			*imageMB, large.files, large.packed/1e6, ours, floors))
	replace := func(name string, wait float64, build func(largeApp, string), note string) {
		t.Run(name, func(t *testing.T) {
			app := large.newApp(t)
			app.build("busybox")
			app.Must("releases", "promote", "-a", "large")
			began := time.Now()
			build(app, "large")
			note += fmt.Sprintf("; the build took %.1f s", time.Since(began).Seconds())
			time.Sleep(time.Duration(wait * float64(time.Second))) // for an approval, or the tests of a pipeline
			report.Add(name, app.promote("large", 1), "s", "the whole pull", pull, note)
		})
	}
	replace("image_after_build", 0, largeApp.build, "from the end of the build to the first answer of the new image")
	replace("image_after_wait", pull, largeApp.build,
		"the same from a promotion that comes as long after the build as the whole pull takes")
	replace("image_after_dockerfile", 0, largeApp.buildFrom, "the same at once, after a Dockerfile with FROM and one RUN")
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

// largeApp is an app in a new rack, whose registry has the large image and busybox.
type largeApp struct{ *rack }

func (l *largeImage) newApp(t *testing.T) largeApp {
	r := start(t, "", 1, imageNodes)
	r.BaseImages("busybox")
	registry, err := r.Registry()
	r.check(err)
	_, err = images.Push(t.Context(), registry, "library/large:latest", l.Image)
	r.check(err)
	r.Must("apps", "create", "large")
	syscall.Sync()
	return largeApp{r}
}

// build makes a release whose copies answer with the name of their image, and their own.
func (a largeApp) build(image string) {
	a.Must("build", "-a", "large", a.source(largeManifest(image, "image: "+image)))
}

// buildFrom is build with a Dockerfile that begins with the image.
func (a largeApp) buildFrom(image string) {
	dir := a.source(largeManifest(image, "build: ."))
	a.check(os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM "+image+"\nRUN date >/built\n"), 0o600))
	a.Must("build", "-a", "large", dir)
}

func largeManifest(image, origin string) string {
	return fmt.Sprintf(`services:
  web:
    %s
    command: mkdir /www && echo %s $(hostname) >/www/index.html && exec httpd -f -p 8000 -h /www
    port: 8000
    init: true
    scale: {count: %d}
`, origin, image, imageNodes)
}

// promote returns the seconds until some copies of an image have answered, which must be on different nodes.
func (a largeApp) promote(image string, copies int) float64 {
	web := rig.HTTP(a.Nodes()[0].Host.Addr().String())
	defer web.CloseIdleConnections()
	began, answered := time.Now(), map[string]bool{}
	a.Must("releases", "promote", "--wait=false", "-a", "large")
	for pace := time.Tick(20 * time.Millisecond); len(answered) < copies; <-pace {
		if time.Since(began) > 4*time.Minute {
			a.T.Fatalf("only these copies answer: %v", answered)
		}
		if answer, err := web.Get(fmt.Sprintf("https://web.large.%s:%d/", rig.Domain, a.HTTPS)); err == nil {
			name, err := io.ReadAll(answer.Body)
			answer.Body.Close()
			if err == nil && answer.StatusCode == http.StatusOK && strings.HasPrefix(string(name), image) {
				answered[string(name)] = true
			}
		}
	}
	took := time.Since(began).Seconds()
	list, err := a.Processes(a.T.Context(), client.ProcessFilter{App: "large", Service: "web"})
	a.check(err)
	nodes := map[string]bool{}
	for _, p := range list {
		nodes[string(p.Node)] = true
	}
	if len(nodes) != imageNodes {
		a.T.Errorf("the copies run on %v", nodes)
	}
	a.T.Logf("%.1f s; the peak of an agent is %.0f MB", took, a.peak(a.Nodes()[0]))
	return took
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
