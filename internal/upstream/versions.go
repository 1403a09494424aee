package upstream

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Versions are the versions of languages for a source that names none.
type Versions struct {
	// Date is the month in which they became the defaults. The Dockerfiles that a rack holds refer to it.
	Date string

	Node, Python, Ruby, PHP, Go, Java, Elixir, DotNet string
	// SiteRuby runs generators of static sites, and Debian runs programs in Rust.
	SiteRuby, Debian, PNPM string
	// PGVector is the version of Postgres for an app that needs that extension.
	PGVector string
}

// CurrentVersions returns the versions that a new app gets.
func CurrentVersions() Versions { return defaultVersions[len(defaultVersions)-1] }

// VersionsOf returns the versions that were the defaults in a month such as 2027-01, or else the first ones.
func VersionsOf(month string) Versions {
	found := defaultVersions[0]
	for _, v := range defaultVersions {
		if v.Date <= month {
			found = v
		}
	}
	return found
}

// NodeRelease is a long-term release of Node.
type NodeRelease struct {
	Version int
	Name    string
}

// JavaRelease is a long-term release of Java, with the versions of Gradle and Tomcat that have an image for it.
type JavaRelease struct {
	Version        int
	Gradle, Tomcat string
	// FirstGradle is the oldest Gradle that runs on it.
	FirstGradle string
}

// JavaReleaseFor returns the first long-term release that runs programs for a version of Java, or else the last one.
func JavaReleaseFor(version int) JavaRelease {
	for _, r := range JavaReleases {
		if version <= r.Version {
			return r
		}
	}
	return JavaReleases[len(JavaReleases)-1]
}

// Reason says why a default stays behind the newest series.
type Reason struct {
	// Default is a repository with a series, or a package with a version.
	Default string
	// Until is the first series that the reason does not cover. It is "" if Docker's list cannot tell.
	Until string
	Why   string
}

// Default is an image or a tool that Slipway chooses when the user names none.
type Default struct {
	// Name is an image with its tag, or a package with @ and its version.
	Name string
	// Series is the tag of the same repository that should be the newest; "" if another Default stands for this one.
	Series string
	// Reason is zero if there is none.
	Reason Reason
}

// Defaults returns everything that a new resource or a new app without versions can get.
func Defaults() (all []Default) {
	add := func(name, series string) {
		d := Default{Name: name, Series: series}
		repository, _, _ := strings.Cut(name, ":")
		for _, r := range reasons {
			if r.Default == repository+":"+series || r.Default == name {
				d.Reason = r
			}
		}
		if !slices.ContainsFunc(all, func(other Default) bool { return other.Name == name }) {
			all = append(all, d)
		}
	}
	for _, repository := range slices.Sorted(maps.Keys(defaultTags)) {
		add(DefaultImage(repository), DefaultTag(repository))
	}
	v := CurrentVersions()
	for _, name := range []string{
		"node:" + v.Node, "python:" + v.Python, "ruby:" + v.Ruby, "ruby:" + v.SiteRuby, "php:" + v.PHP + "-apache",
		"golang:" + v.Go, "elixir:" + v.Elixir, "rust:" + Rust + "-" + v.Debian, "debian:" + v.Debian + "-slim",
		"eclipse-temurin:" + v.Java + "-jre", "maven:" + Maven + "-eclipse-temurin-" + v.Java, Alpine, Nginx, Composer,
	} {
		_, tag, _ := strings.Cut(name, ":")
		series, _, _ := strings.Cut(tag, "-")
		add(name, series)
	}
	for _, r := range slices.Backward(JavaReleases) {
		add(fmt.Sprint("gradle:", r.Gradle, "-jdk", r.Version), r.Gradle)
		tomcat := ""
		if fmt.Sprint(r.Version) == v.Java {
			tomcat = r.Tomcat
		}
		add(fmt.Sprint("tomcat:", r.Tomcat, "-jre", r.Version), tomcat)
		add(fmt.Sprint("tomcat:", JavaxTomcat, "-jre", r.Version), "")
		add(fmt.Sprint("maven:", Maven, "-eclipse-temurin-", r.Version), "")
		add(fmt.Sprint("eclipse-temurin:", r.Version, "-jdk"), "")
		add(fmt.Sprint("eclipse-temurin:", r.Version, "-jre"), "")
	}
	for _, name := range []string{
		"node:" + v.Node + "-slim", "python:" + v.Python + "-slim", "python:" + v.Python + "-slim-" + OldDebian,
		"ruby:" + v.Ruby + "-slim", "elixir:" + v.Elixir + "-slim", "debian:" + OldDebian + "-slim",
		PIE, Hugo + ":latest", DotNet + "sdk:" + v.DotNet, "pnpm@" + v.PNPM, "yarn@" + Yarn, "bun@" + Bun, Goose, Migrate,
		PGVector + v.PGVector,
	} {
		add(name, "")
	}
	return all
}
