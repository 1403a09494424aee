package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAptUpgradesOnlyARackOfOneMachine(t *testing.T) {
	const (
		raft, servers, nodes  = "data/server/raft/log", "data/machine/rack.json", "run/net/rack.json"
		oneServer, twoServers = `{"servers": [{"addr": "a:1"}]}`, `{"servers": [{"addr": "a:1"}, {"addr": "b:1"}]}`
		noPeer, aPeer         = `{"subnet": "10.192.0.0/24"}`, `{"subnet": "10.192.0.0/24", "peers": [{"node": "n2"}]}`
	)
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no rack":         {nil, ""},
		"one machine":     {map[string]string{raft: "", servers: oneServer, nodes: noPeer}, ""},
		"a second node":   {map[string]string{raft: "", servers: oneServer, nodes: aPeer}, "several machines"},
		"a second server": {map[string]string{raft: "", servers: twoServers, nodes: noPeer}, "several machines"},
		"only a node":     {map[string]string{servers: oneServer, nodes: noPeer}, "several machines"},
		"only a server":   {map[string]string{raft: ""}, "several machines"},
		"a stopped agent": {map[string]string{raft: "", servers: oneServer}, "unknown"},
		"a damaged file":  {map[string]string{raft: "", servers: oneServer, nodes: "{"}, "unknown"},
	} {
		root := t.TempDir()
		put := func(name, text string) {
			file := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		for name, text := range c.files {
			put(name, text)
		}
		put("apt/preferences.d/slipway", "from an earlier update")
		put("apt/sources.list.d/slipway.sources", "")
		var out strings.Builder
		if err := setAptPin(root+"/apt", whyAptMustWait(paths{Dir: root + "/data", Run: root + "/run"}), &out); err != nil {
			t.Fatal(err)
		}
		pin, err := os.ReadFile(root + "/apt/preferences.d/slipway")
		if c.want == "" && (err == nil || out.Len() > 0) {
			t.Errorf("%s: the pin stays, or it says %q", name, out.String())
		}
		if c.want != "" && (string(pin) != aptPin || !strings.Contains(out.String(), c.want)) {
			t.Errorf("%s: the pin is %q, and it says %q", name, pin, out.String())
		}
	}
}
