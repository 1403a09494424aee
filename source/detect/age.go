package detect

import (
	"strconv"
	"time"
)

// era has the versions of languages that most packages of a year run on.
type era struct{ node, python, ruby, php string }

// eras begin with firstEra. Older sources get that one: the tools of their own time no longer reach the registries.
var eras = []era{
	{"16", "3.8", "2.7", "7.4"}, {"16", "3.9", "2.7", "7.4"}, {"18", "3.10", "3.1", "8.1"}, {"20", "3.11", "3.2", "8.2"},
	{"22", "3.12", "3.3", "8.3"}, {"22", "3.13", "3.4", "8.4"},
}

const firstEra = 2020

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
	at := max(l.Left.Year()-firstEra, 0)
	if l.Left.IsZero() || at >= len(eras) {
		return "", ""
	}
	e := eras[at]
	versions := map[string]string{"node": e.node, "python": e.python, "ruby": e.ruby, "php": e.php}
	return versions[language], "the last commit is of " + strconv.Itoa(l.Left.Year())
}

// packagesBefore returns the day before which packages must have appeared, for a list that does not fix all versions;
// "" for the newest. Packages of today often break a source that was left years ago.
func (l *detector) packagesBefore() string {
	return when(!l.Left.IsZero(), max(l.Left.AddDate(0, 0, 1).Format(time.DateOnly), strconv.Itoa(firstEra)+"-12-31"))
}
