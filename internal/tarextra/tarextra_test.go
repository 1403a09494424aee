package tarextra

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"slipway/api"
)

// TestConvoxCopyTakesTarOptions unpacks an archive as `convox cp --tar-extra` asks for it.
func TestConvoxCopyTakesTarOptions(t *testing.T) {
	t.Parallel()
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	long := strings.Repeat("d", 120) + "/" + strings.Repeat("f", 120) // in records of its own
	for _, name := range []string{"app/", "app/run.sh", "app/" + long} {
		h := &tar.Header{Name: name, Mode: 0o777, Typeflag: tar.TypeReg, Size: 2}
		if strings.HasSuffix(name, "/") {
			h.Typeflag, h.Size = tar.TypeDir, 0
		}
		if err := out.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(out, "hi"[:h.Size]); err != nil {
			t.Fatal(err)
		}
	}
	out.Close()
	change, err := Parse("--strip-components=1,--no-same-permissions,--no-same-owner")
	if err != nil {
		t.Fatal(err)
	}
	var changed bytes.Buffer
	if err := Rewrite(&changed, &archive, change); err != nil {
		t.Fatal(err)
	}
	var names []string
	for in := tar.NewReader(&changed); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(in); err != nil || string(text) != "hi" || h.Mode != 0o755 {
			t.Errorf("%s: mode %o, %q, %v", h.Name, h.Mode, text, err)
		}
		names = append(names, h.Name)
	}
	if got := strings.Join(names, " "); got != "run.sh "+long {
		t.Errorf("the archive has %s", got)
	}
	for _, bad := range []string{"--checkpoint-action=exec=sh", "--strip-components=", "--strip-components=-1", "-P"} {
		if _, err := Parse(bad); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "is none of --strip-components") {
			t.Errorf("%s: %v", bad, err)
		}
	}
	if err := Rewrite(io.Discard, strings.NewReader(strings.Repeat("no tar", 200)), change); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("what is no archive: %v", err)
	}
	if change, err := Parse("--no-same-owner"); change != nil || err != nil {
		t.Errorf("what the rack does anyway changes the archive, %v", err)
	}
}
