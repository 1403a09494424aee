package main

import (
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"slipway/internal/upstream"
)

const tool = `# a comment: with Tags: 9
Maintainers: One <one@example.com>,
             Two <two@example.com>

Tags: 5.0.0-rc1, 5.0-rc

Tags: 4.1.2-round, 4.1-round,
  4-round
SharedTags: 4.1.2, 4.1, 4, latest
# this one is for servers
Directory: 4.1

Tags: 3.9.7, 3.9, 3, 3-slim
`

var library = fstest.MapFS{
	"tool":    {Data: []byte(tool)},
	"store":   {Data: []byte("Tags: 13.1, 13, latest\n\nTags: 12.3, 12, lts\n\nTags: 11.4, 11")},
	"system":  {Data: []byte("Tags: apple, 7\n\nTags: apple-slim\n\nTags: berry, 8.2, 8, latest\n\nTags: berry-slim")},
	"unnamed": {Data: []byte("Tags: 1\n\nTags: 2")},
	"broken":  {Data: []byte("Tags: 1\n<html>")},
	"empty":   {},
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct{ name, series, until, want string }{
		{"tool:4.1", "4.1", "", "ok"},
		{"tool:4-round", "4", "", "ok"},
		{"tool:3-slim", "", "", "ok"},
		{"tool:3-slim", "3", "", "STALE 4 is out"},
		{"tool:3.9", "3.9", "", "STALE 4.1 is out"},
		{"tool:3.9", "3.9", "4.2", "kept 4.1 is out; plugins lag"},
		{"tool:3.9", "3.9", "4.1", "STALE only covers those before 4.1"},
		{"tool:3.8", "3.8", "5", "STALE does not build"},
		{"tool:4-slim", "", "", "STALE does not build"},
		{"tool:9", "", "", "STALE does not build"},
		{"store:12.3", "12.3", "", "ok"},
		{"store:13", "13", "", "ok"},
		{"store:11.4", "11.4", "", "STALE 12.3 is out"},
		{"system:berry-slim", "berry", "", "ok"},
		{"system:apple-slim", "apple", "", "STALE 8 is out"},
		{"unnamed:1", "1", "", "STALE no tag lts or latest"},
		{"gone:1", "1", "", "STALE does not build"},
		{"someone/tool:1", "1", "", "unchecked not an official image"},
		{"installer@10", "", "11", "unchecked plugins lag"},
	} {
		d := upstream.Default{Name: c.name, Series: c.series}
		if c.until != "" {
			d.Reason = upstream.Reason{Until: c.until, Why: "plugins lag"}
		}
		var out strings.Builder
		stale, err := report(&out, library, []upstream.Default{d, {Name: "tool:latest"}})
		line, _, _ := strings.Cut(out.String(), "\n")
		word, detail, _ := strings.Cut(c.want, " ")
		if err != nil || !strings.HasPrefix(line, word+" ") || !strings.Contains(line, detail) ||
			(stale == 1) != (word == "STALE") {
			t.Errorf("%+v: %d stale, %v\n%s", c, stale, err, &out)
		}
	}
}

func TestAListThatCannotBeRead(t *testing.T) {
	for name, want := range map[string]string{
		"broken:1": "broken: line 2", "empty:1": "empty: the file has no tags", "gone:1": "no file for any default",
	} {
		var out strings.Builder
		_, err := report(&out, library, []upstream.Default{{Name: name}})
		if err == nil || !strings.Contains(err.Error(), want) || out.Len() > 0 {
			t.Errorf("%s: %v, want %s\n%s", name, err, want, &out)
		}
	}
}

func TestAListSavedOnWindows(t *testing.T) {
	want, _ := parse(tool)
	got, err := parse("\ufeff" + strings.ReplaceAll(tool, "\n", "\r\n"))
	if len(want) != 3 || !reflect.DeepEqual(got, want) {
		t.Errorf("%q, %v, want %q", got, err, want)
	}
}

// FuzzParse: the tags that were read can be written as a list again, which has the same tags.
func FuzzParse(f *testing.F) {
	for _, file := range library {
		f.Add(string(file.Data))
	}
	f.Fuzz(func(t *testing.T, text string) {
		listed, err := parse(text)
		if err != nil {
			return
		}
		written := ""
		for _, tags := range listed {
			written += "Tags: " + strings.Join(tags, ", ") + "\n\n"
			judge(upstream.Default{Name: "tool:" + tags[0], Series: tags[0]}, listed)
		}
		if again, err := parse(written); !reflect.DeepEqual(again, listed) {
			t.Errorf("%q became %q, %v", listed, again, err)
		}
	})
}
