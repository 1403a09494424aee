package shapes

import (
	"fmt"
	"strings"
	"time"

	"slipway/api"
)

// These are the sources of events in log lines. In the log of an app, events come from the system, next to the app's
// services. In the log of the rack, they come from a service named rack, because scripts look for that.
const (
	OfSystem = "system/slipway"
	OfRack   = "service/rack"
)

// EventText formats an event as a log line.
func EventText(from string, e api.Event) string {
	parts := []string{e.Type}
	for _, part := range []string{string(e.App), e.Message} {
		if part != "" {
			parts = append(parts, part)
		}
	}
	if e.Actor != "" {
		parts = append(parts, "by "+e.Actor)
	}
	object := e.Object
	if object == "" {
		object = "rack"
	}
	return fmt.Sprintf("%s %s/%s %s\n", e.At.UTC().Format(time.RFC3339), from, object, OneLine(strings.Join(parts, " ")))
}

// OneLine joins the lines of a text.
func OneLine(text string) string { return strings.ReplaceAll(strings.TrimSpace(text), "\n", " ") }

// LineText formats a log line as clients of Convox expect it.
func LineText(l *api.LogLine, prefix bool) string {
	text := l.Text
	if l.Dropped > 0 {
		text = fmt.Sprintf("(%d log lines were lost: the reader was too slow)\n%s", l.Dropped, text)
	}
	if !prefix {
		return text + "\n"
	}
	source := fmt.Sprintf("service/%s/%s", l.Service, ProcessID(l.Service, l.Process))
	if l.Stream == "system" {
		source = fmt.Sprintf("%s/%s", OfSystem, l.Process)
	}
	var b strings.Builder
	for line := range strings.SplitSeq(text, "\n") {
		fmt.Fprintf(&b, "%s %s %s\n", l.At.UTC().Format(time.RFC3339), source, line)
	}
	return b.String()
}
