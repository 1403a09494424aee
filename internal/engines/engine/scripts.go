package engine

import (
	"embed"
	"strings"
)

//go:embed scripts
var shared embed.FS

// Join joins files without their comments. It looks for each in the folder scripts of own, and then among the files
// that all types share.
func Join(own embed.FS, names ...string) string {
	var all strings.Builder
	for _, name := range names {
		text, err := own.ReadFile("scripts/" + name)
		if err != nil {
			text, err = shared.ReadFile("scripts/" + name)
		}
		if err != nil {
			panic(err) // the files are part of the program
		}
		for line := range strings.Lines(string(text)) {
			if !strings.HasPrefix(strings.TrimLeft(line, "\t"), "# ") && line != "#\n" {
				all.WriteString(line)
			}
		}
	}
	return all.String()
}

// Then returns a script that runs next if first has succeeded, and otherwise ends with the exit code of first.
func Then(first, next string) string { return "(\n" + first + "\n) || exit\n" + next }

// Variable returns the assignment of any text to a shell variable.
func Variable(name, text string) string {
	return name + "='" + strings.ReplaceAll(text, "'", `'\''`) + "'\n"
}

// Function returns the definition of a shell function that runs a script.
func Function(name, script string) string { return name + "() {\n" + script + "\n}\n" }
