package cluster

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/powercut"
	"slipway/e2e/rig"
)

// TestANewAppSurvivesAPowerCut: the server and the node lose all unsynced data as soon as a first deployment is live.
// The app serves its page afterwards, and so does its next release.
func TestANewAppSurvivesAPowerCut(t *testing.T) {
	need.Long(t)
	disks := []*powercut.Disk{powercut.NewDisk(t), powercut.NewDisk(t)}
	r := &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Data: []string{disks[0].Dir, disks[1].Dir}})}
	r.BaseImages("busybox")
	source := t.TempDir()
	for name, text := range map[string]string{
		"Dockerfile":  "FROM busybox\nCOPY index.html /w/\n" + `CMD ["httpd", "-f", "-p", "3000", "-h", "/w"]`,
		"index.html":  "three",
		"slipway.yml": "services: {web: {build: ., port: 3000, init: true, scale: {memory: 32}}}",
	} {
		if err := os.WriteFile(filepath.Join(source, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	r.Must("deploy", source, "-a", "site")

	for _, disk := range disks {
		disk.Cut()
	}
	for _, part := range r.Parts() {
		if err := part.PowerOff(); err != nil {
			t.Fatal(err)
		}
	}
	for _, disk := range disks {
		disk.Restore()
	}
	for _, part := range r.Parts() {
		if err := part.PowerOn(); err != nil {
			t.Fatal(err)
		}
	}
	r.Settle()
	r.servesPage("site", "three")
	r.Must("deploy", source, "-a", "site")
	r.servesPage("site", "three")
}

// servesPage waits until an app's front page has a text.
func (r *rack) servesPage(app, want string) {
	r.T.Helper()
	c := rig.HTTP(r.Nodes()[0].Host.Addr().String())
	defer c.CloseIdleConnections()
	r.Await("the page of "+app, time.Minute, func() (string, bool) {
		resp, err := c.Get("https://" + app + "." + rig.Domain + "/")
		if err != nil {
			return err.Error(), false
		}
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		return fmt.Sprintf("%s, %.80q, %v", resp.Status, page, err), string(page) == want
	})
}
