package main

import (
	"os"
	"path/filepath"
	"testing"

	"slipway/cmd/slipway/shell"
)

// TestRemovingANodeWithDataAsks: on a terminal, the node stays without a yes.
func TestRemovingANodeWithDataAsks(t *testing.T) {
	c := newCLI(t)
	dir := filepath.Join(t.TempDir(), "shop")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	const manifest = "services: {web: {image: web, port: 3000, volumes: ['uploads:/data']}}"
	if err := os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	c.must("deploy", dir, "-a", "shop")
	c.agent.fail("n1")
	for _, try := range []struct {
		answer string
		code   int
	}{{"n\n", shell.ExitFailure}, {"y\n", 0}} {
		tty := newTerminal(t, 24, 120)
		j := c.start(tty.tty, tty.tty, "nodes", "remove", "n1")
		tty.screen.await(t, "Node node1 has volume uploads of shop/web")
		tty.screen.await(t, "Remove node node1, and lose this data? [y/N] ")
		tty.keys(try.answer)
		code := j.end(t)
		if _, there := c.store.View().Node("n1"); code != try.code || there != (code != 0) {
			t.Fatalf("%q: exit code %d, the node is there: %v\n%s", try.answer, code, there, tty.screen.String())
		}
	}
}
