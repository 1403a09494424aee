package detect

import (
	"strconv"
	"time"

	"slipway/internal/upstream"
)

// tried returns the version of a language that the app is known to have run on, and what shows that: a workflow, a
// Dockerfile that is not used, or the year in which its authors left it. It returns "" if nothing does.
func (l *detector) tried(language string) (version, from string) {
	for _, name := range l.glob(".github/workflows/*.y*ml") {
		version = find(`(?m)^\s*`+language+`-version: *["']?(\d+(?:\.\d+)?)[\w.]*["']?\s*$`, l.read(name))
		if version != "" && matches(`(?i)test|build`, l.read(name)) {
			return version, name
		}
	}
	if version = find(`(?mi)^FROM `+language+`:(\d+(?:\.\d+)?)`, l.read("Dockerfile")); version != "" {
		return version, "Dockerfile"
	}
	e, from := l.era()
	return map[string]string{"node": e.Node, "python": e.Python, "ruby": e.Ruby, "php": e.PHP}[language], from
}

// era returns the versions of the year in which the authors left the app; none for a recent app.
func (l *detector) era() (versions upstream.Versions, from string) {
	at := max(l.Left.Year()-upstream.FirstEra, 0)
	if l.Left.IsZero() || at >= len(upstream.Eras) {
		return upstream.Versions{}, ""
	}
	return upstream.Eras[at], "the last commit is of " + strconv.Itoa(l.Left.Year())
}

// packagesBefore returns the day before which packages must have appeared, for a list that does not fix all versions;
// "" for the newest. Packages of today often break a source that was left years ago.
func (l *detector) packagesBefore() string {
	first := strconv.Itoa(upstream.FirstEra) + "-12-31"
	return when(!l.Left.IsZero(), max(l.Left.AddDate(0, 0, 1).Format(time.DateOnly), first))
}
