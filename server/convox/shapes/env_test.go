package shapes

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// parseAsCLI parses the text of an environment as the CLI of Convox does.
func parseAsCLI(text string) map[string]string {
	env := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		name, value, ok := strings.Cut(strings.TrimSuffix(line, "\r"), "=")
		if name = strings.TrimSpace(name); ok && name != "" {
			env[name] = value
		}
	}
	return env
}

// formatAsCLI writes it back as that CLI does.
func formatAsCLI(env map[string]string) string {
	var lines []string
	for name, value := range env {
		lines = append(lines, name+"="+value)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// TestConvoxKeepsValuesOfSeveralLines sets one variable beside a key, as `convox env set` does.
func TestConvoxKeepsValuesOfSeveralLines(t *testing.T) {
	t.Parallel()
	old := map[string]string{
		"SIGNING_KEY": "-----BEGIN KEY-----\nMIIE+abc/def\nZZ99xx==\n-----END KEY-----",
		"SETTINGS":    "PORT=1\nDEBUG=yes\n", "PORT": "5000", "GREETING": "hi",
	}
	edit := parseAsCLI(EnvText(old))
	if edit["PORT"] != "5000" {
		t.Errorf("a line of SETTINGS hides PORT: %s", edit["PORT"])
	}
	edit["GREETING"] = "hello"
	delete(edit, "PORT")
	sent, err := ParseEnv(formatAsCLI(edit))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"SIGNING_KEY": old["SIGNING_KEY"], "SETTINGS": old["SETTINGS"], "GREETING": "hello"}
	if diff := cmp.Diff(want, IntendedEnv(old, sent)); diff != "" {
		t.Error(diff)
	}
}

// TestConvoxChangesOnlyWhatItsUserDoes sets and removes variables of any environment.
func TestConvoxChangesOnlyWhatItsUserDoes(t *testing.T) {
	t.Parallel()
	name := rapid.StringMatching(`[A-F]`)
	value := rapid.StringMatching(`[A-Fa \r\n=]{0,16}`)
	line := rapid.StringMatching(`[a-f=]{0,4}`)
	rapid.Check(t, func(t *rapid.T) {
		old := rapid.MapOf(name, value).Draw(t, "old")
		shown := parseAsCLI(EnvText(old))
		set, unset := rapid.MapOf(name, line).Draw(t, "set"), rapid.SliceOf(name).Draw(t, "unset")
		edit, want := maps.Clone(shown), maps.Clone(old)
		for n, v := range set {
			// Else the client sends the same as for no change, but for the end of the line.
			if was, ok := shown[n]; !ok || strings.TrimRight(was, "\r") != v {
				edit[n], want[n] = v, v
			}
		}
		for _, n := range unset {
			delete(edit, n)
			delete(want, n)
		}
		sent, err := ParseEnv(formatAsCLI(edit))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, IntendedEnv(old, sent)); diff != "" {
			t.Fatalf("shown\n%s\nsent\n%s\n%s", EnvText(old), formatAsCLI(edit), diff)
		}
	})
}
