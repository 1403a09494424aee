package convox

import (
	"io"
	"testing"
	"time"

	"slipway/e2e/virtual"
)

// TestConsoleInput: a pipe gets no terminal, a person does, and a terminal is not hung up when the input ends.
func TestConsoleInput(t *testing.T) {
	for _, c := range []struct {
		after time.Duration
		text  string
		piped bool
		want  string
	}{
		{0, "select 1;\n", true, "select 1;\n"}, {0, "ping", true, "ping"}, {0, "", true, ""},
		{time.Second, "select 1;\r", false, "select 1;\r\x04\x04"},
	} {
		virtual.Test(t, func(t *testing.T) {
			r, w := io.Pipe()
			time.AfterFunc(c.after, func() {
				_, _ = io.WriteString(w, c.text) // what arrives is compared
				w.Close()
			})
			in := readAhead(t.Context(), r)
			in.terminal = !in.piped()
			got, err := io.ReadAll(io.LimitReader(in, 12))
			if in.terminal == c.piped || err != nil || string(got) != c.want {
				t.Errorf("%q: terminal %t, reads %q, %v", c.text, in.terminal, got, err)
			}
		})
	}
}
