package compose

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

func TestOnlyANewAppGetsEmptyAllowLists(t *testing.T) {
	dir := project(t, "services: {web: {image: web, ports: [80]}, queue: {image: queue}}\nx-slipway: {open: true}\n")
	first := deploy(t, Options{Dir: dir})
	if !first.service(t, "queue").Spec.Closed || first.service(t, "web").Spec.Closed {
		t.Errorf("only queue must be closed:\n%s", first.Manifest)
	}
	const older = "services: {web: {image: web, port: 80}, queue: {image: queue}}\nx-compose: {}\n"
	lacks(t, deploy(t, Options{Dir: dir, Previous: older}).Manifest, "allow")
}

func TestNetworksSeparateServices(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  proxy: {image: proxy, ports: [80], networks: [front]}
  app: {image: app, networks: [alias, Back_End]}
  search: {image: search, ports: ["9200:9200"], networks: [Back_End]}
  other: {image: other}
networks: {front: {name: edge}, alias: {name: edge}, Back_End: {internal: true}}`)})
	var got []string
	for _, name := range []api.ServiceName{"proxy", "app", "search", "other"} {
		s := d.service(t, name).Spec
		got = append(got, fmt.Sprint(s.Networks, s.Isolated, s.Reached()))
	}
	equal(t, got, []string{"[alias] false true", "[Back_End alias] false false", "[Back_End] true false",
		"[default] false false"})
}

func TestNetworksThatSeparateNothingAreLeftOut(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  web: {image: web, ports: [80], networks: [front, back]}
  worker: {image: worker, networks: [back]}
networks: {front: {}, back: {}}`)})
	lacks(t, d.Manifest, "networks")
}

func TestAPublicServiceDoesNotBecomeIsolatedUnasked(t *testing.T) {
	for _, port := range []string{"80", `"2222:22"`} {
		text := "services: {web: {image: web, ports: [" + port + "]}}\nnetworks: {default: {internal: false}}"
		dir := project(t, text)
		first := deploy(t, Options{Dir: dir})
		put(t, dir, "compose.yaml", strings.Replace(text, "false", "true", 1))
		contains(t, failure(t, first.next(dir)), "service web is public", "add a network that is not internal")
	}
}
