package manifest_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"slipway/manifest"

	"github.com/google/go-cmp/cmp"
)

const saved = `environment: [GREETING=grüß dich]
services:
  web:
    port: 3000
    command: |
      bin/a
      bin/b
`

// TestFilesAsEditorsSaveThem: a manifest means the same in every encoding and with any line ends that editors use.
func TestFilesAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	want := load(t, saved, nil)
	wide := func(order binary.AppendByteOrder) string {
		var out []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(saved, "\n", "\r\n"))) {
			out = order.AppendUint16(out, unit)
		}
		return string(out)
	}
	for name, file := range map[string]string{
		"UTF-16 of Windows": wide(binary.LittleEndian), "UTF-16 the other way round": wide(binary.BigEndian), "a byte-order mark": "\ufeff" + saved,
		"lines of Windows": strings.ReplaceAll(saved, "\n", "\r\n"), "lines of an old Mac": strings.ReplaceAll(saved, "\n", "\r"),
		"no last line end": strings.TrimSuffix(saved, "\n"),
	} {
		m, err := manifest.Load(file, manifest.Options{})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got := m.Services[0]
		if name == "no last line end" { // a block in YAML has its last newline only if the file has it
			got.Command[2] += "\n"
		}
		if !cmp.Equal(got.Command, want.Services[0].Command) || got.Env["GREETING"] != "grüß dich" || got.Spec.Port.Number != 3000 {
			t.Errorf("%s: runs %q with %q", name, got.Command, got.Env)
		}
		if _, err := manifest.Load(file, manifest.Options{}); err != nil {
			t.Errorf("%s, not decoded before: %v", name, err)
		}
	}
}

// TestFilesCopiedFromElsewhere: text that is copied from a web page may contain ``` or no-break spaces. The message
// says what to do about them.
func TestFilesCopiedFromElsewhere(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"```yaml\nservices:\n  web: {}\n```\n":             "line 1: not valid YAML: found character that cannot start any token; remove the lines with ```",
		"services:\n  web:\u00a0\n    port: 80\n":          "line 2: not valid YAML",
		"services:\n  web:\n    port:\u00a080\n    a: b\n": "this line has a no-break space",
	} {
		if _, err := manifest.Load(file, manifest.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", file, err, want)
		}
	}
	const indented = "services:\n  web:\n\u00a0\u00a0\u00a0 port: 80\n"
	if m := load(t, indented, nil); len(m.Warnings) != 1 || !strings.Contains(m.Warnings[0].Message, "it has no-break spaces") {
		t.Errorf("%q: warnings %v", indented, m.Warnings)
	}
}
