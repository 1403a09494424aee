package shapes

import (
	"io"
	"strings"
	"sync"

	"slipway/api"
)

// LogWriter writes lines and events as text. Event may be called at the same time as Lines, but Keep may
// not.
type LogWriter struct {
	To     io.Writer
	Prefix bool // start lines with time and process
	Own    bool // only the output of processes
	Filter string

	mu   sync.Mutex
	kept []api.Event // not written yet, in order
}

// Keep stores an event until Lines or Rest writes it in the order of time.
func (w *LogWriter) Keep(e api.Event) error {
	w.kept = append(w.kept, e)
	return nil
}

// Event writes an event.
func (w *LogWriter) Event(e api.Event) error { return w.write(w.text(&e)) }

// text formats an event as a log line. Events of processes give "", because they are in the log already.
func (w *LogWriter) text(e *api.Event) string {
	text := EventText(OfSystem, *e)
	if strings.HasPrefix(e.Type, "process.") || !strings.Contains(text, w.Filter) {
		return ""
	}
	return text
}

func (w *LogWriter) write(text string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, err := io.WriteString(w.To, text)
	return err
}

// Lines writes log lines in one message, with the kept events between them.
func (w *LogWriter) Lines(lines []api.LogLine) error {
	var b strings.Builder
	for i := range lines {
		for len(w.kept) > 0 && w.kept[0].At.Before(lines[i].At) {
			b.WriteString(w.text(&w.kept[0]))
			w.kept = w.kept[1:]
		}
		if !w.Own || lines[i].Stream != "system" {
			b.WriteString(LineText(&lines[i], w.Prefix))
		}
	}
	return w.write(b.String())
}

// Rest writes the remaining events, which are newer than all lines.
func (w *LogWriter) Rest() error {
	var b strings.Builder
	for i := range w.kept {
		b.WriteString(w.text(&w.kept[i]))
	}
	w.kept = nil
	return w.write(b.String())
}
