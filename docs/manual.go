package docs

import "embed"

// Manual has the pages, which the console shows.
//
//go:embed *.md
var Manual embed.FS
