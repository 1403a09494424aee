package source

import (
	"errors"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest"
	"slipway/source/edit"
)

// isInNoFile reports whether the user has no file whose lines an error could name.
func (m ManifestFile) isInNoFile() bool { return m.Held != nil && m.Compose == nil }

// lineNumber matches the start of a problem in an error. A rack returns only the text of its problems.
var lineNumber = pattern.New(`(?m)^line \d+: `)

// explainHeld replaces the line numbers in an error about a held manifest with the entries that have those lines.
func explainHeld(text string, err error) error {
	explained := lineNumber.ReplaceAllStringFunc(err.Error(), func(start string) string {
		line, _ := strconv.Atoi(strings.Trim(start, "line: ")) // the pattern has matched a number
		if entry := edit.EntryAt(text, line); entry != "" {
			return entry + ": "
		}
		return ""
	})
	if _, invalid := errors.AsType[*manifest.Problems](err); !invalid && explained == err.Error() {
		return err
	}
	return api.Errorf(api.CodeOf(err), "%s\nThe app has no manifest file. If the problem comes from one of your changes, "+
		"edit or remove it under Settings in the console. Otherwise, run slipway init, and correct the file that it writes",
		explained).Because(api.ReasonOf(err))
}
