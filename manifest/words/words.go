// Package words splits command lines into words, as a shell does.
package words

import (
	"path"
	"slices"
	"strings"

	"slipway/api/pattern"
)

// shellWords are builtins and keywords that exist only in a shell.
var shellWords = []string{
	".", ":", "alias", "case", "cd", "command", "eval", "exec", "exit", "export", "for", "if", "read", "set",
	"shift", "source", "test", "trap", "type", "ulimit", "umask", "unset", "until", "wait", "while",
}

var assignment = pattern.New(`^[A-Za-z_][A-Za-z0-9_]*=`)

// Split returns a command line as words: split by the quoting rules of a shell, or passed to sh -c if it needs one. ok
// is false if a quote is not closed.
//
// A variable in the script of an inner shell, as in sh -c "…", does not count as a reason for another shell. An
// outer shell would expand variables that only the inner one sets, such as that of a loop.
func Split(line string) (words []string, ok bool) {
	split, ok := splitWords(line)
	switch {
	case !ok:
		return nil, false
	case split.bare || len(split.words) == 0 || assignment.MatchString(split.words[0]) ||
		slices.Contains(shellWords, split.words[0]):
		return []string{"sh", "-c", line}, true
	}
	inner := script(split.words)
	for i, expands := range split.expands {
		if expands && i != inner {
			return []string{"sh", "-c", line}, true
		}
	}
	return split.words, true
}

// shells are programs that run the argument after their option -c. su passes it to a shell.
var shells = []string{"sh", "ash", "bash", "dash", "ksh", "zsh", "su"}

// script returns the index of the word that is the script of a shell, -1 for none.
func script(words []string) int {
	at := slices.IndexFunc(words, func(w string) bool { return slices.Contains(shells, path.Base(w)) })
	if at < 0 {
		return -1
	}
	line := false
	for i := at + 1; i < len(words); i++ {
		option, isOption := strings.CutPrefix(words[i], "-")
		switch {
		case isOption && !strings.HasPrefix(option, "-"):
			line = line || strings.Contains(option, "c")
			if strings.HasSuffix(option, "o") { // as in -eo pipefail
				i++
			}
		case isOption:
		case line:
			return i
		case path.Base(words[at]) != "su": // su takes a user name first
			return -1
		}
	}
	return -1
}

// splitLine is a command line split into words.
type splitLine struct {
	words []string
	// expands reports for each word whether it has a variable or a command in double quotes.
	expands []bool
	bare    bool // has shell syntax outside of quotes
}

// splitWords splits a line by the quoting rules of POSIX (Shell Command Language, 2.2). ok is false if a quote is not
// closed.
func splitWords(line string) (out splitLine, ok bool) {
	var word strings.Builder
	inWord, expands, quoted := false, false, rune(0)
	end := func() {
		if inWord {
			out.words, out.expands = append(out.words, word.String()), append(out.expands, expands)
			word.Reset()
			inWord, expands = false, false
		}
	}
	runes := []rune(strings.TrimRight(line, "\n"))
	for i := 0; i < len(runes); i++ {
		r := runes[i]
		switch {
		case quoted == '\'' && r != '\'':
			word.WriteRune(r)
		case quoted != 0 && r == quoted:
			quoted = 0
		case r == '\\':
			i++
			if i == len(runes) {
				return out, false
			}
			if quoted == '"' && !strings.ContainsRune("$`\"\\\n", runes[i]) {
				word.WriteRune('\\')
			}
			if runes[i] != '\n' {
				word.WriteRune(runes[i])
				inWord = true
			}
		case quoted == '"':
			expands = expands || strings.ContainsRune("$`", r)
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quoted, inWord = r, true
		case r == ' ' || r == '\t':
			end()
		default:
			out.bare = out.bare || strings.ContainsRune("|&;<>()$`*?[]{}~!#\n\r", r)
			word.WriteRune(r)
			inWord = true
		}
	}
	end()
	return out, quoted == 0
}
