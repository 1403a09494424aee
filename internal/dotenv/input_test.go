package dotenv

import (
	"encoding/json/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestParseInput(t *testing.T) {
	t.Parallel()
	type env = map[string]string
	for text, want := range map[string]env{
		"A=\nB=a-b_c.d/e+f%g~\nC='a b'\nD='#fff'\nE='$x!'\nF='\"'\n": {
			"A": "", "B": "a-b_c.d/e+f%g~", "C": "a b", "D": "#fff", "E": "$x!", "F": `"`,
		},
		"MOTD=\"We're open\\! Use \\`code\\`, pay \\$5\"\n": {"MOTD": "We're open! Use `code`, pay $5"},
		"KEY=\"a\r\\nb\\\\n \\\"c\\\"\"\n":                  {"KEY": "a\r\nb\\n \"c\""},
		"A='C:\\\\tmp'\nB=\"it's\\!\"\n":                    {"A": `C:\tmp`, "B": "it's!"},
		// Heroku would not have written these.
		`A='\\host\share'`:           {"A": `\\host\share`},
		"# a comment\nA='\\\\d'":     {"A": `\\d`},
		"A='\\\\d'\nB=\"plain\"":     {"A": `\\d`, "B": "plain"},
		"export A='\\\\d'":           {"A": `\\d`},
		"{}":                         {},
		` {"A": "", "B": "x\\y\n'"}`: {"A": "", "B": "x\\y\n'"},
		"\ufeff{\r\n  \"A\": \"a\\r\\nb\"\r\n}\r\n": {"A": "a\r\nb"},
	} {
		got, notes, err := ParseInput(text)
		if diff := cmp.Diff(want, got); diff != "" || err != nil || notes != nil {
			t.Errorf("%q: %v, %q\n%s", text, err, notes, diff)
		}
	}
}

func TestParseInputRefuses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"A=1\nB='secret\\\\n'\n":               `line 2: \\ in single quotes`,
		"{\n\"A\": secret\n}":                  "line 2 is not valid JSON",
		"{\"A\": \"secret\",\n}":               "line 1 is not valid JSON",
		`{"A": "secret"`:                       "line 1 is not valid JSON",
		"{}\n{\"A\": \"secret\"}":              "line 2 is not valid JSON",
		"{\"A\": \"secret\xff\"}":              "line 1 is not valid JSON",
		"{\"A\": \"x\",\n\"A\": \"secret\"\n}": "line 2 repeats a name",
		`{"A": null}`:                          `the value of "A" is not a string`,
		`{"A": {"secret": 1}}`:                 `the value of "A" is not a string`,
	} {
		got, _, err := ParseInput(text)
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "sec") || got != nil {
			t.Errorf("%q: %q, %v; want %s", text, got, err, want)
		}
	}
}

// TestNoFormatChangesAValue: only a backslash that Heroku puts in single quotes can be refused.
func TestNoFormatChangesAValue(t *testing.T) {
	t.Parallel()
	name, value := rapid.StringMatching(`[A-C]`), rapid.StringMatching("[an \t\r\n#\"'$!`\\\\={é]{0,6}")
	rapid.Check(t, func(t *rapid.T) {
		env := rapid.MapOf(name, value).Draw(t, "env")
		object, _ := json.Marshal(env)
		shell, ambiguous := "", false
		for name, value := range env {
			shell += name + "=" + quoteAsHeroku(value) + "\n"
			ambiguous = ambiguous || strings.Contains(value, `\`) && !strings.ContainsAny(value, "'\n")
		}
		for text, mayRefuse := range map[string]bool{shell: ambiguous, string(object): false, Format(env): false} {
			if got, _, err := ParseInput(text); !cmp.Equal(got, env) && (err == nil || !mayRefuse) {
				t.Fatalf("%q is read as %q, %v", text, got, err)
			}
		}
	})
}

func FuzzParseInput(f *testing.F) {
	for _, text := range []string{`{"A": "b"}`, `{"A": 1`, "A='\\\\'\nB=\"'\\!\""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if env, _, err := ParseInput(text); (env == nil) == (err == nil) {
			t.Errorf("%q is read as %q, %v", text, env, err)
		}
	})
}
