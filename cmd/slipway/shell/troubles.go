package shell

import (
	"fmt"
	"strings"

	"slipway/api"
)

// TroublesText formats troubles: a paragraph for each, which ends with the next commands.
func (s *Shell) TroublesText(troubles []api.Trouble) string {
	summaries := map[string]string{}
	for i := range troubles {
		summaries[troubles[i].Key] = troubles[i].Summary
	}
	paragraphs := make([]string, len(troubles))
	for i, t := range troubles {
		head := t.Summary
		if t.App != "" {
			head = fmt.Sprintf("%s: %s", t.App, head)
		}
		if !t.Since.IsZero() {
			head += ", since " + s.Ago(t.Since)
		}
		lines := []string{OneLine(head)}
		add := func(prefix string, texts ...string) {
			for _, text := range texts {
				if text != "" {
					lines = append(lines, "  "+prefix+OneLine(text))
				}
			}
		}
		add("because ", summaries[t.Cause])
		add("", t.Evidence...)
		add("", t.Advice)
		add("next: ", t.Next...)
		paragraphs[i] = strings.Join(lines, "\n")
	}
	return strings.Join(paragraphs, "\n\n")
}
