package tidy

import (
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var notesRoot = flag.String("notes", "", "print the warnings and notes of the source tree in this `directory`")

// TestNotesAreListed: e2e/NOTES.md has a row for each function that warns a user or adds a note, and no other rows.
func TestNotesAreListed(t *testing.T) {
	if *notesRoot != "" {
		printNotes(t, *notesRoot)
		return
	}
	list, err := os.ReadFile("../NOTES.md")
	if err != nil {
		t.Fatal(err)
	}
	if edits := compareNotes(productNotes(t, "../..", tree(t)), string(list)); len(edits) > 0 {
		t.Errorf("e2e/NOTES.md does not match the code. If a new note stands for a loss, a leak or a wrong result, do "+
			"the right thing instead of warning. Otherwise remove (-) and add (+) these rows:\n%s", strings.Join(edits, "\n"))
	}
}

func printNotes(t *testing.T, root string) {
	files, err := parse(root)
	if err != nil {
		t.Fatal(err)
	}
	notes := productNotes(t, root, files)
	for _, n := range notes {
		fmt.Printf("%s:%d %s: %q\n", n.file, n.line, n.function, n.text)
	}
	fmt.Printf("%d notes in %d functions\n", len(notes), len(byFunction(notes)))
}

// productNotes returns the notes in the Go files, scripts and pages that users get.
func productNotes(t *testing.T, root string, files []*source) []note {
	t.Helper()
	product := func(path string) bool {
		return !slices.ContainsFunc([]string{"e2e", "docs", "examples", "cmd/slipwayd/sim"},
			func(folder string) bool { return within(path, folder) })
	}
	notes := findNotes(slices.DeleteFunc(slices.Clone(files), func(s *source) bool { return s.test || !product(s.pkg) }))
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (!product(path) || path != "." && d.Name()[0] == '.' || path == "bin" || d.Name() == "testdata"):
			return fs.SkipDir
		case !slices.Contains([]string{".sh", ".awk", ".ps1", ".html"}, filepath.Ext(path)):
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, path))
		notes = append(notes, notesInScript(path, string(text))...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return notes
}

var scriptLabel = regexp.MustCompile(`(?i)["'>](warning|note|caution): [^"'<]*`)

func notesInScript(path, text string) (found []note) {
	for i, line := range strings.Split(text, "\n") {
		for _, match := range scriptLabel.FindAllString(line, -1) {
			found = append(found, note{path, "", i + 1, match[1:]})
		}
	}
	return found
}

// nomadImport has one row, because its remarks make up one report of what a conversion left out.
const nomadImport = "cmd/slipway/nomad"

// byFunction groups notes by the first cell of their row.
func byFunction(notes []note) map[string][]note {
	groups := map[string][]note{}
	for _, n := range notes {
		key := strings.TrimSpace(filepath.ToSlash(n.file) + " " + n.function)
		if dir := filepath.ToSlash(filepath.Dir(n.file)); dir == nomadImport {
			key = dir
		}
		groups[key] = append(groups[key], n)
	}
	return groups
}

var noteRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| (\\d+) \\|(.*)\\|$")

const missingReason = "WHY IS IT HARMLESS?"

// compareNotes returns the rows to remove from the list and to add to it. Below a new row are its messages.
func compareNotes(notes []note, list string) (edits []string) {
	groups := byFunction(notes)
	add := func(key, reason string) {
		edits = append(edits, fmt.Sprintf("+ | `%s` | %d | %s |", key, len(groups[key]), cmp.Or(reason, missingReason)))
		for _, n := range groups[key] {
			edits = append(edits, fmt.Sprintf("      %s:%d: %.160q", n.file, n.line, n.text))
		}
	}
	for _, row := range noteRow.FindAllStringSubmatch(list, -1) {
		key, reason := row[1], strings.TrimSpace(row[3])
		if !strings.HasSuffix(reason, ".") {
			reason = ""
		}
		if row[2] != strconv.Itoa(len(groups[key])) || len(groups[key]) == 0 || reason == "" {
			edits = append(edits, "- "+row[0])
			if len(groups[key]) > 0 {
				add(key, reason)
			}
		}
		delete(groups, key) // so a second row for it is one too many
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		add(key, "")
	}
	return edits
}

// TestNotesCannotHide: the scanner finds exactly the lines that the fixture marks.
func TestNotesCannotHide(t *testing.T) {
	files, err := parse("testdata/notes")
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for _, n := range productNotes(t, "testdata/notes", files) {
		got = append(got, fmt.Sprintf("%s:%d", n.file, n.line))
	}
	for _, name := range []string{"notes.go", "script.sh"} {
		text, err := os.ReadFile("testdata/notes/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(string(text), "\n") {
			if strings.HasSuffix(line, " found") {
				want = append(want, fmt.Sprintf("%s:%d", name, i+1))
			}
		}
	}
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("found notes at %q, want %q", got, want)
	}
}

func TestTheListOfNotesMustMatch(t *testing.T) {
	const row = "| `a.go f` | 1 | Nothing is lost. |"
	one := []note{{"a.go", "f", 3, "mind the gap"}}
	for name, c := range map[string]struct {
		notes []note
		list  string
		want  []string
	}{
		"listed":       {one, row, nil},
		"new":          {one, "", []string{"+ | `a.go f` | 1 | " + missingReason + " |"}},
		"gone":         {nil, row, []string{"- " + row}},
		"one more":     {slices.Repeat(one, 2), row, []string{"- " + row, "+ | `a.go f` | 2 | Nothing is lost. |"}},
		"listed twice": {one, row + "\n" + row, []string{"- " + row}},
		"no reason":    {one, "| `a.go f` | 1 | |", []string{"- | `a.go f` | 1 | |", "+ | `a.go f` | 1 | " + missingReason + " |"}},
	} {
		got := slices.DeleteFunc(compareNotes(c.notes, c.list), func(line string) bool { return line[0] == ' ' })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
