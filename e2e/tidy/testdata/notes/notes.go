// Package notes has the ways to add a warning that the scanner must see, and some lines that it must not count.
package notes

const prefix = "Warning: " // found

func printed(err error) {
	fmt.Println("warning: the data is gone")       // found
	fmt.Fprintf(os.Stderr, "NOTE: %v\n", err)      // found
	fmt.Print("Done. Caution: nothing was copied") // found
	fmt.Println("warn" + "ing: in two parts")      // found
	fmt.Println("WARNING the data is gone")        // found
	fmt.Printf("%s: note: it is empty\n", name)    // found
	say("note: " + err.Error())                    // found
}

func called(l *loader, n *node, why string) {
	l.Warn(n, "%s is ignored", n.Path) // found
	l.warn(why)                        // found
	c.note(at, "it starts empty")      // found
	show("it starts empty")            // found
}

func stored(r *result, err error) result {
	r.Warnings = append(r.Warnings, "it starts empty") // found
	r.Note = err.Error()                               // found
	r.Notes = append(r.Notes, leftOut()...)
	for _, warning := range r.Losses { // found
		show(warning)
	}
	return result{Notes: []string{"it starts empty"}} // found
}

func leftOut() (lines []string) {
	lines = append(lines, "the volume is left out") // found
	return lines
}

func diskWarning() string {
	return "the disk is full" // found
}

func show(warning string) { fmt.Printf("WARNING: %s\n", warning) }

func notCounted(r, other *result, log *slog.Logger) error {
	log.Warn("a log line for operators", "error", err)
	r.Warnings = append(r.Warnings, other.Notes...)
	show(diskWarning())
	fmt.Println("note: " + r.Note)
	return errors.New("an error is no warning")
}
