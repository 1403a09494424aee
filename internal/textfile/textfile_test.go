package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

var decoded = map[string]string{
	"":                      "",
	";":                     ";",
	"\ufeff":                "",
	"\xff\xfe":              "",
	"\ufeffé;\r\n":          "é;\r\n",
	"\xff\xfe\xe9\x00;\x00": "é;",
	"\xfe\xff\x00\xe9\x00;": "é;",
	"\xff\xfe;\x00\x00":     ";\ufffd",
	"\ufeff'\xff';":         "'\xff';",
	"a\ufeffb":              "a\ufeffb",
	"PGDMP\xff\xfe\x00":     "PGDMP\xff\xfe\x00",
}

func TestOnlyContentWithAByteOrderMarkIsDecoded(t *testing.T) {
	for saved, want := range decoded {
		if got := Decode(saved); got != want {
			t.Errorf("%q becomes %q, want %q", saved, got, want)
		}
	}
}

// FuzzDecode checks that decoding never fails, and that a stream gives the same text however it is split.
func FuzzDecode(f *testing.F) {
	for saved := range decoded {
		f.Add(saved)
	}
	f.Fuzz(func(t *testing.T, saved string) {
		got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(saved))))
		if want := Decode(saved); err != nil || string(got) != want {
			t.Errorf("the reader turns %q into %q, %v; want %q", saved, got, err, want)
		}
	})
}
