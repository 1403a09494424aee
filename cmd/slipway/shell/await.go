package shell

import (
	"fmt"
	"io"
	"os"
)

func (s *Shell) sayAway(err error) { fmt.Fprintf(s.Err, "%s; trying again\n", OneLine(err.Error())) }

// Activity is the open line of a step. The zero value shows nothing.
type Activity struct {
	w      io.Writer
	screen *os.File // nil if it is no terminal
	what   string
	shown  string
	told   string
}

// Show puts a text at the end of the line, in the place of the one before. Only a terminal gets it.
func (a *Activity) Show(text string) {
	if a.screen == nil || text == a.shown {
		return
	}
	a.shown = text
	line := a.what + OneLine(text)
	if columns := int(TerminalSize(a.screen).Cols); columns > 0 {
		line = Cut(line, columns-1)
	}
	fmt.Fprintf(a.w, "\r%s\x1b[K", line)
}

// Waits says on a line of its own what the step waits for, unless that is known. The step goes on below it.
func (a *Activity) Waits(text string) {
	if a.w == nil || text == a.told {
		return
	}
	a.told = text
	a.Show("")
	fmt.Fprintf(a.w, "waiting: %s\n%s", OneLine(text), a.what)
}
