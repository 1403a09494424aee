package dotenv

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"
	"slipway/internal/textfile"
)

// TestParse reads files on which dotenv, Docker Compose and Heroku agree.
func TestParse(t *testing.T) {
	t.Parallel()
	type env = map[string]string
	for text, want := range map[string]env{
		"":                                  {},
		"# a comment\n\n  # another\nA=1\n": {"A": "1"},
		"A=":                                {"A": ""},
		"A= \nB=2":                          {"A": "", "B": "2"},
		"GREETING=\"hello world\"":          {"GREETING": "hello world"},
		"export SHELLISH=yes\nexport=1":     {"SHELLISH": "yes", "export": "1"},
		"TRAIL=value   # a comment":         {"TRAIL": "value"},
		"EMPTY=   # fill this in":           {"EMPTY": ""},
		"KEY=\"first\nsecond\"\nB=1":        {"KEY": "first\nsecond", "B": "1"},
		"A='x # y' # z\nB=\"x\"# z":         {"A": "x # y", "B": "x"},
		"A = b = c ":                        {"A": "b = c"},
		`A='a\nb "$c"'`:                     {"A": `a\nb "$c"`},
		`A="a\nb\t\"c\" \\ \$d"`:            {"A": "a\nb\t\"c\" \\ $d"},
		`HASH=$2y$10$abc/def.`:              {"HASH": "$2y$10$abc/def."},
		`JSON={"a": "b"}`:                   {"JSON": `{"a": "b"}`},
		"A=1\nA=2":                          {"A": "2"},
		"A=it's":                            {"A": "it's"},
		"A=1\r\nB=\"x\r\ny\"\r\n":           {"A": "1", "B": "x\ny"},
		"A=1\rB=2\r":                        {"A": "1", "B": "2"},
		"\ufeffGREETING=hello\r\n":          {"GREETING": "hello"},
	} {
		got, notes, err := Parse(text)
		if diff := cmp.Diff(want, got); diff != "" || err != nil || notes != nil {
			t.Errorf("%q: %v, %q\n%s", text, err, notes, diff)
		}
	}
}

func TestParseUTF16(t *testing.T) {
	t.Parallel()
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		text, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String("A=grün\r\nB='x'\r\n")
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := Parse(text); err != nil || got["A"] != "grün" || got["B"] != "x" {
			t.Errorf("%v: %q, %v", order, got, err)
		}
	}
}

// TestParseNotesWhereToolsDiffer: Parse returns a note with the line if other tools would read another value.
func TestParseNotesWhereToolsDiffer(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"A=1\nCOLOR=#fff":                       `line 2: "#" is part of the value`,
		"A=x#y":                                 `line 1: "#" is part of the value`,
		"URL=http://${HOST}/\nHOST=example.org": "line 1: $HOST is not replaced",
		"HOST=h\nA=\"x\ny $HOST\"":              "line 2: $HOST is not replaced",
	} {
		_, notes, err := Parse(text)
		if err != nil || len(notes) != 1 || !strings.HasPrefix(notes[0], want) {
			t.Errorf("%q: %q, %v; want %s", text, notes, err, want)
		}
	}
}

// TestParseErrorsNameTheLine: an error contains the number of the line but none of its text, which may be part of a
// secret.
func TestParseErrorsNameTheLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"A=1\nsecret":                    "line 2: is not of the form NAME=VALUE",
		"A=1\n=secret":                   "line 2: is not of the form",
		"my secret=x":                    "line 1: is not of the form",
		"KEY=-----BEGIN\nsecret\n":       "line 2: is not of the form NAME=VALUE; put a value of several lines in quotes",
		"\nA=\"secret\nB=1":              `line 2: the value begins with "`,
		"A='sec'ret":                     "line 1: there is text after the closing quote",
		"A=\"x\ny\" secret":              "line 2: there is text after the closing quote",
		"A=\"x\nsecret\\d\"":             "line 2: tools disagree about a backslash",
		"A=1\nB=secr\xe8t":               "line 2 is not valid UTF-8",
		"A\x00=\x00s\x00e\x00c\x00r\x00": "the file is not text, or is UTF-16",
	} {
		got, _, err := Parse(text)
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "sec") || got != nil {
			t.Errorf("%q: %q, %v; want %s", text, got, err, want)
		}
	}
}

// TestFormatIsReadBack: Parse reads any environment as Format has written it.
func TestFormatIsReadBack(t *testing.T) {
	t.Parallel()
	name := rapid.StringMatching(`[A-Za-z_][A-Za-z0-9_.-]{0,5}`)
	value := rapid.OneOf(rapid.String(), rapid.StringMatching(`[ab \t\r\n#"'$\\={}n]{0,12}`))
	rapid.Check(t, func(t *rapid.T) {
		env := rapid.MapOf(name, value.Filter(func(s string) bool { return !strings.ContainsRune(s, 0) })).Draw(t, "env")
		text := Format(env)
		got, _, err := Parse(text)
		if diff := cmp.Diff(env, got); diff != "" || err != nil {
			t.Fatalf("%s\n%v\n%s", text, err, diff)
		}
	})
}

// TestFormatQuotesOnlyWhereNeeded: simple values have no quotes, so that scripts can read them.
func TestFormatQuotesOnlyWhereNeeded(t *testing.T) {
	t.Parallel()
	got := Format(map[string]string{"A": "hello = world", "B": "x#y", "C": "two\nlines", "D": ` "x"`, "E": "it's\nit", "F": `{"a":'b'}`, "G": ""})
	if want := "A=hello = world\nB=x#y\nC='two\nlines'\nD=' \"x\"'\nE=\"it's\nit\"\nF={\"a\":'b'}\nG="; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestJoinedFilesWithByteOrderMarks(t *testing.T) {
	env, _, err := Parse("\ufeffA=1\n" + "\ufeff# the second\n" + "\ufeffB=2\n")
	if want := map[string]string{"A": "1", "B": "2"}; err != nil || !cmp.Equal(env, want) {
		t.Errorf("got %q, %v", env, err)
	}
}

func TestSkimReadsPastMistakes(t *testing.T) {
	for text, want := range map[string]map[string]string{
		"Copy this file to .env\nA=1":       {"A": "1"},
		"# caf\xe9\r\nA=1 # why\r\n":        {"A": "1"},
		`A="App\Models" # a class`:          {"A": `App\Models`},
		"A=\"open\nSECRET=\"x\"\nB=2":       {"A": `"open`, "SECRET": "x", "B": "2"},
		"A='it's'\nB='two\nC=lines'\nD=":    {"A": "it", "B": "two\nC=lines", "D": ""},
		"TTL=5#seconds\nDB=pgsql#mysql":     {"TTL": "5", "DB": "pgsql"},
		"A=#none\nB=\"#fff\"":               {"A": "", "B": "#fff"},
		`A="C:\new\tmp\"`:                   {"A": `C:\new\tmp\`},
		"A=\"hello\" // note\nB=\"pgsql\";": {"A": "hello", "B": "pgsql"},
		`A="" (optional)`:                   {"A": ""},
	} {
		if got := Skim(text); !cmp.Equal(got, want) {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"A=1", "export A='b\nc' # d", "A=\"\\n\"", "\ufeffA=1", "\xff\xfeA\x00=\x001\x00",
		"\xff\xfe\xff\xfe=\x00", "export #="} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		skimmed := Skim(text)
		env, _, err := Parse(text)
		if err != nil {
			return
		}
		if !strings.ContainsAny(textfile.Decode(text), `#\`) && !cmp.Equal(env, skimmed) {
			t.Errorf("%q is read as %q, but skimmed as %q", text, env, skimmed)
		}
		if again, _, err := Parse(Format(env)); err != nil || !cmp.Equal(env, again) {
			t.Errorf("%q is read as %q, and that as %q, %v", text, env, again, err)
		}
	})
}
