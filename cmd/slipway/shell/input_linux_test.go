package shell

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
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

// TestInputIsGivenOnlyToItsOwnCommand runs the test program from a shell, in the ways that scripts run the CLI.
func TestInputIsGivenOnlyToItsOwnCommand(t *testing.T) {
	if os.Getenv("REPORT_INPUT") != "" {
		fmt.Printf("given=%t\n", InputGiven(os.Stdin))
		return
	}
	for script, want := range map[string]string{
		`echo data | cli`:              "given=true",
		`(sleep 0.3; echo data) | cli`: "given=true",
		`cli <input.go`:                "given=true",
		`true | cli`:                   "given=false",
		`cli`:                          "given=false",
		`while read -r x; do cli; break; done <input.go`:        "given=false",
		`printf 'a\nb\n' | while read -r x; do cli; done`:       "given=false",
		`printf 'a\nb\n' | while read -r x; do cli | cat; done`: "given=false",
	} {
		script = strings.Replace(script, "cli", `"$0" -test.run='^`+t.Name()+`$'`, 1)
		cmd := exec.CommandContext(t.Context(), "bash", "-c", script+"; true", os.Args[0])
		cmd.Env = append(os.Environ(), "REPORT_INPUT=yes")
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), want) {
			t.Errorf("%s: %v, %s, want %s", script, err, out, want)
		}
	}
}
