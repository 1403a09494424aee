package bubble

import (
	"context"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/agent"
	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
)

// withLayers runs a test on a rack with one node, whose containers have directories for what they write.
func withLayers(t *testing.T, test func(r *rack)) {
	inBubbleWith(t, func(*rack) {}, func(r *rack) {
		m := newMachine(r, "n1")
		m.configure = func(cfg *agent.Config) {
			cfg.Disks.LayerDirs = func(_ context.Context, id api.ProcessID) (string, []string, error) {
				return r.layerOf(id), nil, os.MkdirAll(r.layerOf(id), 0o755)
			}
		}
		m.startAgent()
		defer m.shutDown()
		r.awaitNodes(1)
		test(r)
	})
}

func (r *rack) layerOf(id api.ProcessID) string { return filepath.Join(r.dir, "layers", string(id)) }

// upload lets each copy of shop write a file into a directory, and returns the copies when the rack knows of that.
func (r *rack) upload(dir string) (ids []api.ProcessID) {
	r.t.Helper()
	for _, p := range r.processes("shop") {
		at := filepath.Join(r.layerOf(p.ID), dir)
		r.must(nil, os.MkdirAll(at, 0o755))
		r.must(nil, os.WriteFile(filepath.Join(at, string(p.ID)+".jpg"), []byte("picture"), 0o644))
		ids = append(ids, p.ID)
	}
	r.await("the report of the files", 10*time.Minute, func() bool {
		return !slices.ContainsFunc(r.processes("shop"), func(p api.ProcessInfo) bool { return !p.Seen.WroteBelow(dir) })
	})
	return ids
}

func (r *rack) stillRun(ids []api.ProcessID) {
	r.t.Helper()
	wait(time.Minute)
	for _, id := range ids {
		if p, err := r.Process(r.ctx, "shop", id); err != nil || !p.Ready {
			r.t.Fatalf("process %s is %s: %v", id, p.Status, err)
		}
	}
}

func TestCommandsAskBeforeTheyDiscardUploads(t *testing.T) {
	withLayers(t, func(r *rack) {
		r.deploy("shop", bare(2, ""))
		r.types("slipway restart -a shop")
		r.deploy("shop", bare(2, "    command: other\n"))
		ids := r.upload("/app/uploads")
		for _, line := range []string{
			"restart -a shop", "restart web -a shop", "ps stop -a shop " + string(ids[0]), "scale web=1 -a shop",
			"scale web=0 -a shop", "scale web --memory 300 -a shop", "scale web --cpu 0.3 -a shop", "apps stop shop",
			"apps rename shop store",
		} {
			r.needsYes("slipway "+line, "discards /app/uploads of service web", "volumes: [")
		}
		r.types("slipway scale web=3 -a shop")
		r.stillRun(ids)

		r.types("slipway rollback v1 -a shop")
		r.upload("/app/uploads")
		r.needsYes("slipway restart -a shop") // a rollback is no consent
		r.types("slipway scale web=2 --yes -a shop")
		r.types("slipway restart -a shop")
		r.upload("/app/uploads")
		succeeded(r, r.deploy("shop", bare(2, "    command: third\n")))

		r.upload("/app/media")
		r.needsYes("slipway apps stop shop", "/app/media")
		r.types("slipway apps stop shop --yes")
	})
}

func TestOtherEntrancesAskBeforeTheyDiscardUploads(t *testing.T) {
	withLayers(t, func(r *rack) {
		r.deploy("shop", bare(1, ""))
		ids := r.upload("/app/uploads")
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		for _, call := range []ask{
			{row: "POST /apps/shop/services/web/restart"},
			{row: "PUT /apps/shop/services/web", form: url.Values{"count": {"0"}}},
			{row: "DELETE /apps/shop/processes/" + string(ids[0])},
		} {
			if status, text := c.send(call, c.tokens["administer"]); status != 409 || !strings.Contains(text, "with --yes") {
				t.Errorf("%s: %d %s", call.row, status, text)
			}
		}
		cookie := c.signIn(c.tokens["administer"])
		restart := func(accept, consent string) string {
			request := c.form("/console/apps/shop/restart?service=web",
				url.Values{"form": {strings.Repeat("a", 24)}, "accept": {accept}, "consent": {consent}})
			request.Header.Set("Cookie", cookie)
			answer, err := c.http.Do(request)
			r.must(nil, err)
			defer answer.Body.Close()
			page, err := io.ReadAll(answer.Body)
			r.must(nil, err)
			return string(page)
		}
		found := regexp.MustCompile(`name="consent" value="(\w+)"`).FindStringSubmatch(restart("", ""))
		if found == nil {
			t.Fatal("the console does not ask")
		}
		if err := r.Restart(client.WithConsent(r.ctx, "0123"), "shop", ""); api.ReasonOf(err) != api.ReasonNeedsConsent {
			t.Errorf("with consent to something else: %v", err)
		}
		r.stillRun(ids)
		restart("on", found[1])
		r.await("the restart", time.Minute, func() bool {
			p, err := r.Process(r.ctx, "shop", ids[0])
			return err == nil && !p.Ended.IsZero()
		})
	})
}

func TestUploadsCanBeRescuedForAWeekAndAfterAnUndelete(t *testing.T) {
	withLayers(t, func(r *rack) {
		r.deploy("shop", bare(1, ""))
		id := r.upload("/app/uploads")[0]
		r.types("slipway apps remove shop --yes")
		r.types("slipway apps undelete shop")
		offered := func() bool {
			out, _ := r.tries("slipway status -a shop") // it fails if there are troubles
			return strings.Contains(out, api.RescueCommand("shop", "web", id))
		}
		wait(25 * time.Hour)
		if !offered() {
			t.Fatal("status does not offer the files after a day")
		}
		if wholeWeek := need.Size(false, true); !wholeWeek { // it takes minutes
			return
		}
		if wait(api.StraysKept - 24*time.Hour); offered() {
			t.Error("status offers the files after a week")
		}
	})
}

func TestAVolumeTakesTheFilesOfACopyOnACordonedNode(t *testing.T) {
	withLayers(t, func(r *rack) {
		r.deploy("shop", bare(1, ""))
		id := r.upload("/data/uploads")[0]
		release := r.build("shop", bare(1, volume), api.BuildOptions{})
		r.types("slipway nodes cordon n1")
		succeeded(r, r.promote("shop", string(release)))
		pattern := filepath.Join(r.machines["n1"].dir, "volumes/shop/web/*/uploads", string(id)+".jpg")
		if found, _ := filepath.Glob(pattern); len(found) != 1 {
			t.Errorf("no file matches %s", pattern)
		}
	})
}
