package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestLinesInTheJournalHavePriorities(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "stream"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var s syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &s); err != nil {
		t.Fatal(err)
	}
	t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", s.Dev, s.Ino))
	log := slog.New(slog.NewTextHandler(withPriorities(f), &slog.HandlerOptions{Level: slog.LevelDebug}))
	log.Debug("one")
	log.Info("two", "text", "from a user\nlevel=ERROR", "level", "ERROR")
	log.Warn("three")
	log.Error("four")
	fmt.Fprint(withPriorities(f), "level=WARN msg=five\nslipwayd: six\n")
	t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", s.Dev, s.Ino+1))
	fmt.Fprintln(withPriorities(f), "not the journal")

	text, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for line := range strings.Lines(string(text)) {
		got += line[:3]
	}
	if got != "<7><6><4><3><4><3>not" {
		t.Errorf("the lines are\n%s", text)
	}
}
