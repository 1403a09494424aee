package strict

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/rackfile"
)

type named struct {
	Name string `json:"name"`
}

type order struct {
	named
	Count   int64             `json:"count"`
	Wait    time.Duration     `json:"wait"`
	At      time.Time         `json:"at"`
	File    []byte            `json:"file"`
	Size    rackfile.Size     `json:"size"`
	Key     api.ServiceKey    `json:"key"`
	Pair    [2]string         `json:"pair"`
	Parts   []*named          `json:"parts"`
	Labels  map[string]string `json:"labels"`
	Ignored string            `json:"-"`
}

func read(text string) (o order, err *Error) {
	value, err := Parse([]byte(text))
	if err == nil {
		err = Decode(value, &o)
	}
	return o, err
}

var accepted = []string{
	`{"name": "é", "count": 9007199254740993, "wait": 1500000000, "size": "1GiB", "pair": ["a", "b"]}`,
	`{"name": null, "count": null, "at": null, "file": null, "size": null, "key": null, "parts": [null]}`,
	`{"at": "2026-01-31T9:00:00,5+02:00", "file": "c2xp\ncHdheQ==", "parts": [], "labels": {"a": "1", "A": "2"}}`,
	`{"name": "half an emoji: \ud83d"}`,
	`null`,
}

var refused = map[string]string{
	`{"nmae": "a"}`:                       "nmae: there is no such field; did you mean name?",
	`{"Name": "a"}`:                       "Name: there is no such field; did you mean name?",
	`{"parts": [{}, {"colour": null}]}`:   "parts.1.colour: there is no such field; there are name",
	`{"labels": {"a/b~": 1}}`:             "labels.a/b~: it must be a text; put it in quotes",
	`{"count": 1.5}`:                      "count: it must be a whole number of at most 64 bits",
	`{"wait": "1s"}`:                      "wait: it must be a whole number of nanoseconds",
	`{"at": "today"}`:                     "at: it must be a time such as",
	`{"file": [1]}`:                       "file: it must be a text in base64",
	`{"pair": ["a"]}`:                     "pair: it must be a list",
	`{"parts": [1]}`:                      "parts.0: it must be an object with keys",
	"{\"labels\": {\"a\": 1,\n\"a\": 2}}": "labels.a: line 2: it is there twice",
	"{\"count\":\n\n01}":                  "line 3: invalid character",
	`{"name": "a"`:                        "line 1: unexpected EOF",
	``:                                    "line 1: unexpected EOF",
	`{} {}`:                               "line 1: more follows after its end",
	"\"\xe9\"":                            "it is not UTF-8",
}

// A server reads a request with encoding/json after it was checked, so both must find the same values.
func FuzzAcceptedTextsMeanTheSameToVersion1(f *testing.F) {
	for _, text := range accepted {
		if _, err := read(text); err != nil {
			f.Errorf("%s: %v", text, err)
		}
		f.Add(text)
	}
	for text := range refused {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, wrong := read(text)
		if wrong != nil || !json.Valid([]byte(text)) { // it has a byte order mark
			return
		}
		var want order
		if err := json.Unmarshal([]byte(text), &want); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is read as %+v; want %+v, %v", text, got, want, err)
		}
	})
}

func TestMistakesHaveAPlaceAndAHint(t *testing.T) {
	for text, want := range refused {
		if _, err := read(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestLimits(t *testing.T) {
	nested := func(levels int) string { return strings.Repeat("[", levels) + "1" + strings.Repeat("]", levels) }
	list := func(values int) string { return "[" + strings.Repeat("null,", values-2) + "1]" }
	for text, fits := range map[string]bool{
		nested(depthMax): true, nested(depthMax + 1): false, list(valuesMax): true, list(valuesMax + 1): false,
	} {
		if _, err := Parse([]byte(text)); (err == nil) != fits || err != nil && !strings.HasSuffix(err.Problem, "the limit") {
			t.Errorf("a document of %d bytes: %v", len(text), err)
		}
	}
}

func TestFilesSavedOnWindows(t *testing.T) {
	const text = "{\"name\": \"a\"}\r\n"
	for _, saved := range []string{"\ufeff" + text, "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"} {
		if got, err := read(saved); err != nil || got.Name != "a" {
			t.Errorf("%q is read as %+v, %v", saved, got, err)
		}
	}
}
