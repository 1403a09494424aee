package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestALogIsShortenedWhileItsDaemonWrites(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	daemon, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.Close()
	const line = "one of many lines\n"
	for _, wantShort := range []bool{false, true} {
		fmt.Fprint(daemon, strings.Repeat(line, logMax*2/3/len(line)), "before\n")
		if err := shortenLog(path); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(daemon, "after")
		content, err := os.ReadFile(path)
		text := string(content)
		whole := strings.HasPrefix(text, line) && strings.HasSuffix(text, line+"before\nafter\n")
		if short := len(text) < logKept+len(line); err != nil || short != wantShort || !whole {
			t.Errorf("the log has %d bytes, and begins with %.30q: %v", len(text), text, err)
		}
	}
}
