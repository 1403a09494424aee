package state

import (
	"testing"

	"slipway/api"
)

// A reboot ends the drain that it has begun, and no other.
func TestADrainForAShutdownEnds(t *testing.T) {
	node := func(boot string) RegisterNode {
		return RegisterNode{Node: api.Node{ID: "n1", Name: "one", BootID: boot, Capacity: api.Amount{CPU: 1, Memory: 1}}}
	}
	shutDown, drain := ShutDownNode{Node: "n1"}, UpdateNode{Node: "n1", Draining: new(true)}
	down := SetNodeStatus{Node: "n1", Status: api.NodeDown}
	for name, c := range map[string]struct {
		commands []Command
		draining bool
	}{
		"a reboot":                    {[]Command{shutDown, node("b")}, false},
		"back with the same kernel":   {[]Command{shutDown, down, node("a")}, false},
		"a new leader meanwhile":      {[]Command{shutDown, node("a")}, true},
		"and then the reboot":         {[]Command{shutDown, node("a"), shutDown, node("b")}, false},
		"drained before":              {[]Command{drain, shutDown, down, node("b")}, true},
		"drained while it is off":     {[]Command{shutDown, down, drain, node("b")}, true},
		"drained after an old reboot": {[]Command{shutDown, node("b"), drain, node("c")}, true},
	} {
		s := newStory(t, FormatNewest)
		for _, cmd := range append([]Command{node("a")}, c.commands...) {
			s.do("rack", cmd)
			s.restart()
		}
		if n, _ := s.View().Node("n1"); n.Draining != c.draining || !n.Draining && !n.Eligible() {
			t.Errorf("%s: %+v", name, n)
		}
	}
}

// A shutdown that is given up must not keep databases from their node. Older replicas do not know the mark.
func TestWhenANodeIsStopping(t *testing.T) {
	register := RegisterNode{Node: api.Node{ID: "n1", Name: "one", BootID: "a", Capacity: api.Amount{CPU: 1, Memory: 1}}}
	stop := ShutDownNode{Node: "n1", Stop: true}
	for name, c := range map[string]struct {
		format   uint32
		commands []Command
		stopping bool
	}{
		"while it drains":   {FormatV05, []Command{ShutDownNode{Node: "n1"}}, false},
		"after the stop":    {FormatV05, []Command{stop}, true},
		"its agent is back": {FormatV05, []Command{stop, register}, false},
		"its drain ends":    {FormatV05, []Command{stop, UpdateNode{Node: "n1", Draining: new(false)}}, false},
		"an older format":   {formatShutdown, []Command{stop}, false},
	} {
		s := newStory(t, c.format)
		for _, cmd := range append([]Command{register}, c.commands...) {
			s.do("rack", cmd)
			s.restart()
		}
		if n, _ := s.View().Node("n1"); n.Stopping != c.stopping {
			t.Errorf("%s: %+v", name, n)
		}
	}
}
