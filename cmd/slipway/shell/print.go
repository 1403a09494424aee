package shell

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"slipway/api/plain"
)

// Print writes doc as JSON with --json. Otherwise it calls people, which prints text.
func (s *Shell) Print(doc any, people func() error) error {
	if s.JSON {
		return s.PrintJSON(doc)
	}
	return people()
}

// PrintJSON writes one JSON document to standard output.
func (s *Shell) PrintJSON(doc any) error {
	return s.encode(doc, "  ")
}

// PrintJSONLine writes one JSON document on one line, for streams of documents.
func (s *Shell) PrintJSONLine(doc any) error {
	err := s.encode(doc, "")
	s.WroteJSON = false // an error may follow, as a document too
	return err
}

// encode writes a JSON document. It escapes every character that could control a terminal; encoding/json escapes only
// some of them.
func (s *Shell) encode(doc any, indent string) error {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", indent)
	if err := e.Encode(doc); err != nil {
		return err
	}
	s.WroteJSON = true
	var b strings.Builder
	for _, r := range text.String() {
		if r != '\n' && plain.Controls(r) {
			fmt.Fprintf(&b, "\\u%04x", r)
			continue
		}
		b.WriteRune(r)
	}
	_, err := io.WriteString(s.Out, b.String())
	return err
}

// Table writes rows under a header. Columns are two spaces apart, and the last one is not padded.
func (s *Shell) Table(head []string, rows [][]string) error {
	all := append([][]string{head}, rows...)
	widths := make([]int, len(head))
	for _, row := range all {
		for i := range row {
			row[i] = OneLine(row[i])
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	var b strings.Builder
	coloured := s.Coloured(s.Out)
	for n, row := range all {
		var line strings.Builder
		for i, cell := range row {
			if i > 0 {
				line.WriteString("  ")
			}
			switch {
			case coloured && n == 0:
				line.WriteString(Bold.Of(cell))
			case coloured && head[i] == "STATUS":
				line.WriteString(StatusColour(cell).Of(cell))
			default:
				line.WriteString(cell)
			}
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)))
			}
		}
		b.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
	_, err := io.WriteString(s.Out, b.String())
	return err
}

// PrintFields writes pairs of names and values, one per line. Empty values are left out.
func (s *Shell) PrintFields(pairs ...string) error {
	var rows [][]string
	width := 0
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			rows = append(rows, pairs[i:i+2])
			width = max(width, len(pairs[i]))
		}
	}
	var b strings.Builder
	for _, r := range rows {
		fmt.Fprintf(&b, "%-*s  %s\n", width, r[0], strings.ReplaceAll(Clean(r[1]), "\n", "\n"+strings.Repeat(" ", width+2)))
	}
	_, err := io.WriteString(s.Out, b.String())
	return err
}

// Progress returns the stream for progress. With --json and --id, standard output is reserved for the result.
func (s *Shell) Progress() io.Writer {
	if s.JSON || s.Quiet {
		return s.Err
	}
	return s.Out
}

// Say prints one line of progress.
func (s *Shell) Say(format string, args ...any) { fmt.Fprintf(s.Progress(), format+"\n", args...) }

// Step runs do, and prints what it does and the result: "Doing x... OK, detail".
func (s *Shell) Step(what string, do func() (string, error)) error {
	return s.LongStep(what, func(*Activity) (string, error) { return do() })
}

// LongStep is Step for work that says how far it is.
func (s *Shell) LongStep(what string, do func(*Activity) (string, error)) error {
	fmt.Fprintf(s.Progress(), "%s... ", what)
	a := &Activity{w: s.Progress(), screen: s.Screen(s.Progress()), what: what + "... "}
	detail, err := do(a)
	a.Show("")
	switch {
	case IsAbandoned(err): // the work has not failed, and the error says what becomes of it
		fmt.Fprintln(s.Progress(), s.Paint(s.Progress(), Yellow, "stopped waiting"))
	case err != nil:
		fmt.Fprintln(s.Progress(), s.Paint(s.Progress(), Red, "FAILED"))
	case detail != "":
		fmt.Fprintf(s.Progress(), "%s, %s\n", s.Paint(s.Progress(), Green, "OK"), detail)
	default:
		fmt.Fprintln(s.Progress(), s.Paint(s.Progress(), Green, "OK"))
	}
	return err
}

// Ago formats how long ago t was: "2 minutes ago", or "" for the zero time.
func (s *Shell) Ago(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	d := s.Now().Sub(t)
	switch {
	case d < time.Second:
		return "now"
	case d < time.Minute:
		return Count(int(d/time.Second), "second") + " ago"
	case d < time.Hour:
		return Count(int(d/time.Minute), "minute") + " ago"
	case d < 24*time.Hour:
		return Count(int(d/time.Hour), "hour") + " ago"
	}
	return Count(int(d/(24*time.Hour)), "day") + " ago"
}

// Until says when something ends, "" for never.
func (s *Shell) Until(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return "until " + t.UTC().Format("2006-01-02 15:04") + " UTC"
}

// Count formats a number with its noun: "1 file", "2 files".
func Count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// FormatDuration formats a duration: "4.1 s", "2 m 5 s".
func FormatDuration(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return fmt.Sprintf("%d m %d s", int(d.Minutes()), int(d.Seconds())%60)
}

// Elapsed formats the time between two times, or returns "" if one of them is zero.
func Elapsed(from, to time.Time) string {
	if from.IsZero() || to.IsZero() {
		return ""
	}
	return FormatDuration(to.Sub(from))
}

// Clean removes everything that could control a terminal, except tabs and newlines.
func Clean(text string) string { return plain.Text(text) }

// OneLine is Clean for text that must stay on one line.
func OneLine(text string) string {
	return strings.NewReplacer("\n", " ", "\t", " ").Replace(Clean(text))
}

// Nothing prints nothing, for commands whose progress says everything.
func Nothing() error { return nil }

// Println prints one line to standard output, wherever progress is printed.
func (s *Shell) Println(text string) error {
	_, err := fmt.Fprintln(s.Out, text)
	return err
}

// Newest returns the first limit entries of a list that is sorted from new to old. Without a limit it returns all.
func Newest[T any](all []T, limit int) []T {
	if limit > 0 && len(all) > limit {
		return all[:limit]
	}
	return all
}

// StampLayout is the format for printed times: UTC, to the second.
const StampLayout = "2006-01-02T15:04:05Z"
