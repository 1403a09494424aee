package routes

import (
	"strings"
	"testing"
)

// FuzzHost: normalising a host again does not change it, and it contains no character with a special meaning elsewhere.
func FuzzHost(f *testing.F) {
	for _, s := range []string{"a.test", "A.test.:80", "[::1]:80", "[fe80::1%25e]", "a@b", "a..", ":80", "a:b:c", "%00"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		host, ok := NormalHost(s)
		if !ok {
			return
		}
		if again, ok := NormalHost(host); !ok || again != host {
			t.Errorf("%q becomes %q becomes %q %v", s, host, again, ok)
		}
		if strings.ContainsAny(host, "@/\\%? \r\n\t\x00") {
			t.Errorf("%q becomes %q", s, host)
		}
	})
}
