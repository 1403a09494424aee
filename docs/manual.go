package docs

import (
	"embed"
	"io/fs"
)

// Manual has the pages, which the console shows.
//
//go:embed *.md */*.md
var Manual embed.FS

// Pages returns the text of each page, by its path in Manual.
func Pages() map[string]string {
	pages := map[string]string{}
	for _, pattern := range []string{"*.md", "*/*.md"} {
		names, _ := fs.Glob(Manual, pattern) // the patterns are valid
		for _, name := range names {
			text, _ := Manual.ReadFile(name) // it is in memory
			pages[name] = string(text)
		}
	}
	return pages
}
