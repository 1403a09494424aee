package recipe

import (
	"path"
	"slices"
	"strings"
)

// Fate is what a build does with a file of its context. A later constant exposes the file more.
type Fate int

// The fates of a file.
const (
	Unused    Fate = iota // no instruction can read it
	BuildOnly             // a step may read it, but the image does not get it
	Named                 // the image gets it, because an instruction names this very file
	Swept                 // the image gets it along with a directory, or because a wildcard matches it
)

// transfer is a COPY from an earlier stage.
type transfer struct {
	from    *stage
	sources []*copied
}

// place is where a stage has a file of the context.
type place struct {
	path  string // "" if it is not known
	named bool
}

// placesMax limits the copies of one file that are followed, because each instruction can double their number.
const placesMax = 16

// FateOf returns what the build does with a file. name is relative to the context. FateOf follows COPY and ADD through
// all stages, but does not know what the commands of RUN do with a file.
func (r *Recipe) FateOf(name string) Fate {
	places := r.last.placesOf(name, map[*stage][]place{})
	switch {
	case slices.ContainsFunc(places, func(p place) bool { return p.named }):
		return Named
	case len(places) > 0:
		return Swept
	case r.hasVariables || slices.ContainsFunc(r.copies, func(c *copied) bool { return c.takes(name) }):
		return BuildOnly
	}
	return Unused
}

func (c *copied) takes(name string) bool {
	_, _, ok := c.target(name, false)
	return ok
}

// placesOf returns where a stage has a file of the context. known has the answers for the stages that were asked.
func (s *stage) placesOf(name string, known map[*stage][]place) []place {
	if places, ok := known[s]; ok {
		return places
	}
	var places []place
	for _, c := range s.copies {
		if to, _, ok := c.target(name, false); ok {
			places = append(places, place{to, c.from == name})
		}
	}
	for _, t := range s.transfers {
		for _, there := range t.from.placesOf(name, known) {
			places = append(places, t.carry(there)...)
		}
	}
	if len(places) > placesMax {
		places = []place{{named: slices.ContainsFunc(places, func(p place) bool { return p.named })}}
	}
	known[s] = places
	return places
}

// carry returns where a transfer puts a file of the earlier stage. A file at an unknown place may be in any source.
func (t transfer) carry(file place) (places []place) {
	for _, c := range t.sources {
		to, _, ok := c.target(strings.TrimPrefix(file.path, "/"), false)
		switch {
		case file.path == "" || bundles(c.from, file.path):
			places = append(places, place{named: file.named})
		case ok:
			places = append(places, place{to, file.named || "/"+c.from == file.path})
		}
	}
	return places
}

// bundles reports whether a build tool is known to copy a file into its output directory, as Next.js does with .env.
func bundles(output, file string) bool {
	return "/"+output == path.Join(path.Dir(file), ".next/standalone") && strings.HasPrefix(path.Base(file), ".env")
}
