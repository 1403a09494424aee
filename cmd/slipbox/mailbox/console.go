package mailbox

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
)

// listedMax is how many mails the console lists.
const listedMax = 20

// Console lists the newest mails, and shows those whose numbers it reads.
func (b Box) Console(in io.Reader, out io.Writer) error {
	lines := bufio.NewScanner(in)
	for line := ""; line != "q"; line = strings.TrimSpace(lines.Text()) {
		if number, err := strconv.Atoi(line); err == nil {
			b.show(out, number)
		} else if err := b.list(out); err != nil {
			return err
		}
		fmt.Fprint(out, "\nA number shows a mail, Enter the list, q ends: ")
		if !lines.Scan() {
			fmt.Fprintln(out)
			break
		}
	}
	return lines.Err()
}

func (b Box) list(out io.Writer) error {
	all, err := b.List()
	if len(all) == 0 {
		fmt.Fprintln(out, "The mailbox is empty.")
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "MAIL\tRECEIVED\tTO\tSUBJECT")
	for _, m := range slices.Backward(all[:min(len(all), listedMax)]) {
		fmt.Fprintf(table, "%d\t%s\t%.60s\t%s\n", m.Number, m.Received.Format(time.RFC3339),
			oneLine(strings.Join(m.To, ", ")), oneLine(m.Subject))
	}
	return table.Flush()
}

func (b Box) show(out io.Writer, number int) {
	m, err := b.Mail(number)
	if err != nil {
		fmt.Fprintln(out, err)
		return
	}
	fmt.Fprintf(out, "\nFrom:    %s\nTo:      %s\nSubject: %s\n", oneLine(m.From), oneLine(strings.Join(m.To, ", ")),
		oneLine(m.Subject))
	for _, name := range m.Attachments {
		fmt.Fprintln(out, "File:   ", oneLine(name))
	}
	fmt.Fprintln(out)
	for line := range strings.SplitSeq(m.Text, "\n") {
		fmt.Fprintln(out, oneLine(line))
	}
}

// oneLine takes out what would give orders to a terminal.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}
