package console

import (
	"fmt"
	"html/template"
)

// icons are outlines on a square of 24.
var icons = map[string]string{
	"service":    "M4 5h16v6H4zM4 13h16v6H4zM7.5 8h.01M7.5 16h.01",
	"template":   "M4 4h7v7H4zM13 4h7v7h-7zM4 13h7v7H4zM13 13h7v7h-7z",
	"database":   "M5 6c0-4 14-4 14 0s-14 4-14 0v12c0 4 14 4 14 0V6M5 12c0 4 14 4 14 0",
	"repository": "M7 8v8M7 4a2 2 0 1 0 .01 0M7 16a2 2 0 1 0 .01 0M17 6a2 2 0 1 0 .01 0M17 10c0 4-10 2-10 6",
	"image":      "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
	"compose":    "M4 13h7v7H4zM13 13h7v7h-7zM8.5 4h7v7h-7z",
	"upload":     "M12 16V4M7 9l5-5 5 5M4 15v5h16v-5",
}

// icon returns one of them as a part of the page.
func icon(name string) template.HTML {
	return template.HTML(fmt.Sprintf( //nolint:gosec // the paths are constants
		`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="%s"/></svg>`, icons[name]))
}
