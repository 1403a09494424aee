package real

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/e2e/rig"
)

var all = flag.Bool("all", false, "run the apps, which takes minutes; see: make real")

// app is one of the apps in testdata, on a rack of its own.
type app struct {
	*rig.Test
	*visitor
	name   string
	bucket rig.Bucket
}

// start starts a rack with the images that an app needs.
func start(t *testing.T, name, database string) app {
	t.Helper()
	if !*all {
		t.Skip("takes long; see: make real")
	}
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess})
	pushDebian(r)
	r.BaseImages(database)
	r.Must("apps", "create", name)
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := r.Slipway("logs", "--no-follow", "-n", "100", "--service", "web", "-a", name)
			t.Log(log[max(0, len(log)-10000):])
		}
	})
	return app{r, visit(r, name), name, r.SetBucket(startMinIO(t))}
}

// typed runs a command of the CLI for the app.
func (a app) typed(command string, args ...string) string {
	a.t.Helper()
	began := time.Now()
	out := a.Must(append([]string{command, "-a", a.name}, args...)...)
	a.t.Logf("slipway %s %s: %.1f s", command, strings.Join(args, " "), time.Since(began).Seconds())
	return out
}

// deploy builds the app with an argument, and deploys it.
func (a app) deploy(argument string) {
	a.t.Helper()
	a.typed("deploy", "testdata/"+a.name, "--build-args", argument)
}

// upgrade builds the app with an argument, and promotes it while readers ask for pages. Each answer has to be right.
func (a app) upgrade(argument string, pages map[string]string) {
	a.t.Helper()
	a.typed("build", "testdata/"+a.name, "--build-args", argument)
	ctx, cancel := context.WithTimeout(a.t.Context(), 15*time.Minute)
	var readers sync.WaitGroup
	defer readers.Wait()
	defer cancel()
	for path, text := range pages {
		readers.Go(func() { a.keepsReading(ctx, path, text) })
	}
	a.typed("promote")
}

// keepsReading asks for a page until the context ends, and once more.
func (a app) keepsReading(ctx context.Context, path, text string) {
	reader, pace := visit(a.Test, a.name), time.NewTicker(100*time.Millisecond)
	defer pace.Stop()
	var answers int
	var longest time.Duration
	for last := false; !last; <-pace.C {
		last = ctx.Err() != nil
		began := time.Now()
		if p, err := reader.try(path); err != nil || p.status != http.StatusOK || !strings.Contains(p.text, text) {
			a.t.Errorf("after %d answers: %v, %s", answers, err, p)
			return
		}
		answers, longest = answers+1, max(longest, time.Since(began))
	}
	a.t.Logf("%s: %d answers, none failed; the longest took %.1f s", path, answers, longest.Seconds())
}

// restores backs up the database, lets damage be done to a page, and restores the backup.
func (a app) restores(path, text string, damage func()) {
	a.t.Helper()
	if said := a.typed("resources", "backup", "database"); !strings.Contains(said, "proved") {
		a.t.Fatalf("the backup is not proved:\n%s", said)
	}
	damage()
	reader := visit(a.Test, a.name)
	if p, err := reader.try(path); err != nil || p.status != http.StatusNotFound {
		a.t.Fatalf("the record is not gone: %v, %s", err, p)
	}
	if said := a.typed("resources", "restore", "database", "--yes"); !strings.Contains(said, "volume") {
		a.t.Errorf("the restore does not say that it leaves out the volume:\n%s", said)
	}
	a.Await("restored record", 15*time.Second, func() (string, bool) { // the app may have connections to the old server
		p, err := reader.try(path)
		return fmt.Sprint(err, p), err == nil && strings.Contains(p.text, text)
	})
}

// isWell checks that the rack knows of no trouble.
func (a app) isWell() {
	a.t.Helper()
	a.Await("end of all troubles", 30*time.Second, func() (string, bool) {
		said, code := a.Slipway("status", "-a", a.name)
		return said, code == 0
	})
}

// photo returns a picture that cannot be compressed.
func photo(t *testing.T) []byte {
	t.Helper()
	picture := image.NewGray(image.Rect(0, 0, 640, 480))
	_, _ = rand.NewChaCha8([32]byte{}).Read(picture.Pix) // it never fails
	var file bytes.Buffer
	must(t, png.Encode(&file, picture))
	return file.Bytes()
}
