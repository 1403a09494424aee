package convox

import (
	"archive/tar"
	"testing"

	"slipway/api"
	"slipway/server/convox/shapes"
)

// TestConvoxProcessIDs: clients get the name of the service in front of an ID, and may give it back with or
// without.
func TestConvoxProcessIDs(t *testing.T) {
	t.Parallel()
	const id = api.ProcessID("pabcdefghij")
	for service, want := range map[api.ServiceName]string{"web": "web-pabcdefghij", "web-api": "web-api-pabcdefghij", "": "pabcdefghij"} {
		if got := shapes.ProcessID(service, id); got != want || shapes.BareID(got) != id {
			t.Errorf("%q: %s, and back %s", service, got, shapes.BareID(got))
		}
	}
	for _, text := range []string{"web", "web-api", "web-pabc", "pabcdefghij"} {
		if got := shapes.BareID(text); string(got) != text {
			t.Errorf("%s is read as %s", text, got)
		}
	}
}

// TestCopiesOutHaveTheirWholePath: the CLI cuts off the path that was typed, and puts the rest below its target.
func TestCopiesOutHaveTheirWholePath(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ typed, name, want string }{
		{"/tmp/f", "f", "tmp/f"}, {"/tmp/d", "d/", "tmp/d/"}, {"/tmp/d/", "d/empty/", "tmp/d/empty/"},
		{"/tmp/d", "d/d/f", "tmp/d/d/f"}, {"/tmp/d/.", "d/f", "tmp/d/./f"}, {"/", "root/etc/hosts", "./etc/hosts"},
	} {
		h := &tar.Header{Name: c.name}
		if !wholePath(c.typed)(h) || h.Name != c.want {
			t.Errorf("%s of %s is called %s, want %s", c.name, c.typed, h.Name, c.want)
		}
	}
}
