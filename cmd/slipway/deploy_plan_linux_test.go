package main

import (
	"strings"
	"testing"

	"slipway/e2e/need"
)

func TestADestructiveDeploymentAsksOnATerminal(t *testing.T) {
	need.Time(t)
	c := newCLI(t)
	c.must("deploy", c.write("shop/slipway.yml", "services: {web: {image: web, volumes: ['uploads:/data']}}"))
	dir := c.write("shop/slipway.yml", "services: {web: {image: web, volumes: ['pictures:/data']}}")
	if r := c.run("deploy", dir); r.code != 3 || !strings.Contains(r.err, "--yes") {
		t.Fatalf("without a terminal: %+v", r)
	}
	for _, answer := range []string{"\n", "y\n"} {
		before, _ := c.store.View().App("shop")
		tty := newTerminal(t, 24, 200)
		j := c.start(tty.tty, tty.tty, "deploy", dir)
		tty.screen.await(t, "leaves behind the data of volume uploads")
		tty.screen.await(t, "Deploy anyway? [y/N] ")
		tty.keys(answer)
		code := j.end(t)
		after, _ := c.store.View().App("shop")
		if yes := answer == "y\n"; (code == 0) != yes || (after.NextRelease != before.NextRelease) != yes {
			t.Fatalf("with %q: exit code %d\n%s", answer, code, tty.screen.String())
		}
	}
	c.must("rollback", "-a", "shop") // the way back asks nothing
}
