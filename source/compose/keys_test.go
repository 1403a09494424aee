package compose

import (
	"encoding/json"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/schema"
)

// rule is the part of JSON Schema that names keys.
type rule struct {
	Ref                           string          `json:"$ref"`
	Defs                          map[string]rule `json:"$defs"`
	Properties, PatternProperties map[string]rule
	OneOf, AllOf, AnyOf           []rule
	Items                         *rule
}

func TestEachKeyOfTheSpecificationHasAVerdict(t *testing.T) {
	var root rule
	if err := json.Unmarshal([]byte(schema.Schema), &root); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	var walk func(r rule, prefix string)
	visit := func(key string, r rule) {
		seen[key] = true
		switch v := verdicts()[key]; v.kind {
		case opened:
			walk(r, key+".")
		case noEffect, refused:
			if v.text == "" {
				t.Errorf("%s has no reason", key)
			}
		case taken:
		default:
			t.Errorf("%s has no verdict", key)
		}
	}
	walk = func(r rule, prefix string) {
		others := slices.Concat(r.OneOf, r.AllOf, r.AnyOf)
		if r.Ref != "" {
			others = append(others, root.Defs[path.Base(r.Ref)])
		}
		if r.Items != nil {
			others = append(others, *r.Items)
		}
		for _, other := range others {
			walk(other, prefix)
		}
		for key, below := range r.Properties {
			visit(prefix+key, below)
		}
		for pattern, below := range r.PatternProperties {
			if !strings.HasPrefix(pattern, "^x-") {
				visit(prefix+"*", below)
			}
		}
	}
	walk(root, "")
	for key := range verdicts() {
		if !seen[key] {
			t.Errorf("%s is not a key of the specification", key)
		}
	}
}

// TestTakenKeysChangeTheResult makes sure that no key of a service is called taken and then dropped.
func TestTakenKeysChangeTheResult(t *testing.T) {
	examples := map[string]string{
		"cap_add": "[IPC_LOCK]", "cap_drop": "[ALL]", "cgroup": "host", "command": "a", "container_name": "ab", "cpus": "2",
		"depends_on": "[other]", "dns": "10.0.0.1", "dns_opt": `["ndots:2"]`, "dns_search": "a.example", "domainname": "a.example",
		"entrypoint": "[]", "env_file": "a.env", "environment": "[A=b]", "extends": "other", "extra_hosts": `["a:10.0.0.1"]`,
		"gpus": "all", "healthcheck": "{disable: true}", "hostname": "a", "image": "a", "init": "true", "ipc": "host",
		"links": `["other:a"]`, "mem_limit": "1g", "mem_reservation": "1g", "network_mode": "none", "pid": "host", "ports": "[80]",
		"privileged": "true", "profiles": "[a]", "read_only": "true", "restart": "always", "scale": "2", "shm_size": "1g",
		"security_opt": "[no-new-privileges=false]", "stdin_open": "true", "stop_grace_period": "1m", "stop_signal": "SIGINT",
		"sysctls": "[net.core.somaxconn=1]", "tmpfs": "/a", "tty": "true", "ulimits": "{nofile: 1}", "user": "a", "uts": "host",
		"volumes_from": "[other]", "working_dir": "/a",
	}
	result := func(key, value string) string {
		keys := map[string]string{"image": "web", key: value}
		text := "services:\n  other: {image: other, volumes: [/data]}\n  web:\n"
		for key, value := range keys {
			text += "    " + key + ": " + value + "\n"
		}
		app, err := Read(t.Context(), Options{Dir: project(t, text+"-- a.env --\nA=b\n")})
		if err != nil {
			contains(t, err.Error(), "cannot be kept")
			return err.Error()
		}
		return app.Manifest + strings.Join(app.Notes, "\n")
	}
	without := result("image", "web")
	for pattern, v := range verdicts() {
		key, ok := strings.CutPrefix(pattern, "services.*.")
		withURL := key == "expose" || strings.HasPrefix(key, "label") // they matter only to a service that gets a URL
		if !ok || v.kind != taken || strings.Contains(key, ".") || withURL {
			continue
		}
		if examples[key] == "" || result(key, examples[key]) == without {
			t.Errorf("%s has no example, or no effect", key)
		}
	}
}
