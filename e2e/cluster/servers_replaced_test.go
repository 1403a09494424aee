package cluster

import (
	"strings"
	"testing"
	"time"

	"slipway/e2e/hosts"
	"slipway/e2e/need"
)

// The rack is reduced to one server, which is then replaced by one with a slow link.
func TestTheOnlyServerIsReplacedOverASlowLink(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, "", 2, 1)
	old, successor := r.Servers()[0], r.Servers()[1]
	r.Must("rack", "servers", "remove", successor.Name())
	r.must(successor.PowerOff())
	r.BaseImages("redis")
	r.Must("deploy", r.source("resources:\n  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}\n"), "-a", "store")
	r.In("SET seen 4242\n").Must("resources", "console", "cache", "-a", "store")
	r.Must("resources", "backup", "cache", "-a", "store")
	r.deploy("shop", 1)

	r.must(successor.Replace())
	r.must(successor.Host.PowerOn())
	r.must(r.Rate(1, hosts.Mbit))
	r.must(successor.Start())
	r.says("rack servers", "lacks")
	r.says("rack servers remove "+old.Name(), "only server "+old.Name()+" has", "image", "--force")

	r.must(r.Heal(1))
	r.Await("two complete servers", 2*time.Minute, func() (string, bool) {
		out, _ := r.Slipway("rack", "servers")
		return out, strings.Count(out, "complete") == 2
	})
	r.Must("rack", "servers", "remove", old.Name())
	r.must(old.PowerOff())
	r.Await("the node at the new server", time.Minute, func() (string, bool) {
		out, code := r.In("SET seen 1\n").Slipway("resources", "console", "cache", "-a", "store")
		return out, code == 0
	})
	r.Must("resources", "restore", "cache", "-a", "store", "--yes")
	r.mentions(r.In("GET seen\n").Must("resources", "console", "cache", "-a", "store"), "4242")
	r.says("rack servers", "complete")
}
