package shell

import (
	"io"
	"os"
	"testing"
)

func TestOnlyUnreadDataCountsAsInput(t *testing.T) {
	open := func(path string) *os.File {
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	pipe, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	if InputWaits(pipe) || InputWaits(open(os.DevNull)) {
		t.Error("an idle pipe or the null device counts as input")
	}
	writer.WriteString("hello")
	writer.Close()
	for name, f := range map[string]*os.File{"pipe": pipe, "file": open("input.go")} {
		before := InputWaits(f)
		data, _ := io.ReadAll(f)
		if after := InputWaits(f); !before || after || len(data) < len("hello") {
			t.Errorf("%s: %t before reading %d bytes, and %t afterwards", name, before, len(data), after)
		}
	}
}
