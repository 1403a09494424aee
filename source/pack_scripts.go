package source

import (
	"io"
	"os"
	"path"
	"strings"

	"slipway/source/secretfiles"
)

// firstLineMax is how much of a script's first line Linux reads, in bytes.
const firstLineMax = 256

// CRLFInterpreter returns what follows the #! of a script whose first line ends in CRLF, such as "/bin/sh\r". Linux
// takes the carriage return as a part of it. For any other file, it returns "".
func CRLFInterpreter(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return "" // sending the file reports the error
	}
	defer f.Close()
	head := make([]byte, firstLineMax)
	n, _ := io.ReadFull(f, head) // the file may be shorter
	line, _, whole := strings.Cut(string(head[:n]), "\n")
	interpreter, isScript := strings.CutPrefix(line, "#!")
	if !whole || !isScript || !strings.HasSuffix(interpreter, "\r") {
		return ""
	}
	return interpreter
}

// isBrokenScript reports whether a file is one of the user's scripts, and fails on Linux because of its line endings.
// Files such as manage.py do not count: they are usually passed to their interpreter, which accepts CRLF.
func isBrokenScript(file, rel string) bool {
	switch path.Ext(rel) {
	case "", ".sh", ".bash":
		return !secretfiles.IsThirdParty(rel) && CRLFInterpreter(file) != ""
	}
	return false
}

// tellBrokenScripts warns about scripts with CRLF line endings. They are sent unchanged, since the Dockerfile may
// convert them.
func tellBrokenScripts(s Terminal, files []string) {
	if len(files) == 0 {
		return
	}
	s.Say("warning: Linux cannot run these scripts, because they have Windows line endings (CRLF): %s", firstOf(files))
	s.Say("Save them with LF line endings. To make Git keep those, add a line such as this to .gitattributes: "+
		"%s text eol=lf", oneLine(attributePattern(files[0])))
}

// attributePattern returns a pattern of .gitattributes for a script.
func attributePattern(rel string) string {
	if ext := path.Ext(rel); ext != "" {
		return "*" + ext
	}
	return strings.ReplaceAll(rel, " ", "?") // a space would end the pattern
}
