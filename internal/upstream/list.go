// Package upstream is the one list of what Slipway assumes about the versions of other people's software: the default
// images and languages, the images that get no more fixes, and the versions that a machine needs. These facts go out of
// date, so `make versions` compares the tags with Docker's list every week, and the release steps in CONTRIBUTING.md
// review the rest. Each table names its sources, and how recent they were.
package upstream

// Pooler is the repository of the image with PgBouncer, whose makers publish none.
const Pooler = "edoburu/pgbouncer"

// defaultTags has every tag that has been the default of a repository, oldest first. New resources get the last one,
// which is the current version unless reasons says why not. Only append to these lists.
//
// Sources: docker-library/official-images (2 January 2027), postgis/docker-postgis (4 December 2026),
// edoburu/docker-pgbouncer (16 December 2026) and valkey-io/valkey-container (21 December 2026).
var defaultTags = map[string][]string{
	"postgres":        {"17", "18"},
	"postgis/postgis": {"17-3.5", "18-3.6", "18-3.7"},
	"mysql":           {"8.4"},
	"mariadb":         {"11.4"},
	"redis":           {"7.2"},
	"valkey/valkey":   {"8", "9"},
	"mongo":           {"8.0"},
	"memcached":       {"1.6"},
	Pooler:            {"v1.24.1-p1", "v1.26.1-p0", "v1.26.2-p0"},
}

// ended lists the images that get no more security fixes. The current default must be a valid upgrade from each.
//
// Sources: those of defaultTags, and endoflife.date for the months up to August 2026. The Debian images of PostGIS 3.5
// are built on Postgres images for Debian 11, which were last updated in August 2025. The first matching line counts.
var ended = []End{
	{Repository: "postgres", Series: "9.6", Since: "November 2021"},
	{Repository: "postgres", Series: "10", Since: "November 2022"},
	{Repository: "postgres", Series: "11", Since: "November 2023"},
	{Repository: "postgres", Series: "12", Since: "November 2024"},
	{Repository: "postgres", Series: "13", Since: "November 2025"},
	{Repository: "postgres", Series: "14", Since: "November 2026"},
	{Repository: "postgis/postgis", Series: "*-3.5", Exact: true, Since: "August 2025"},
	{Repository: "postgis/postgis", Series: "*-3.5", Since: "October 2026"},
	{Repository: "postgis/postgis", Series: "*-3.6", Since: "November 2026"},
	{Repository: "mysql", Series: "5.6", Since: "February 2021"},
	{Repository: "mysql", Series: "5.7", Since: "October 2023"},
	{Repository: "mysql", Series: "8.0", Since: "April 2026"},
	{Repository: "redis", Series: "5", Since: "April 2022"},
	{Repository: "redis", Series: "6.0", Since: "May 2022"},
	{Repository: "redis", Series: "7.0", Since: "July 2024"},
	{Repository: "mongo", Series: "5", Since: "October 2024"},
	{Repository: "mongo", Series: "6", Since: "July 2025"},
	{Repository: Pooler, Series: "v1.24", Since: "April 2025"},
	{Repository: Pooler, Series: "v1.25", Since: "September 2026"},
	{Repository: Pooler, Series: "v1.26.0", Since: "October 2026"},
	{Repository: Pooler, Series: "v1.26.1", Since: "December 2026"},
}

// The oldest versions that work. An older one fails slipwayd check, except that a node with an older crun uses runc.
// They say nothing about vulnerabilities, which distributions fix without changing the version.
const (
	KernelMin     = "5.3"  // has pidfd_open; without it an agent would signal by PID
	KernelAdvised = "5.10" // older ones have not been tested
	ContainerdMin = "1.6"
	RuncMin       = "1.1"
	NftMin        = "0.9.3"
	// CrunMin is the oldest crun that has passed the test suite: that of Debian 13. Debian 12's 1.8 has not: it cannot run
	// hooks of CDI, and orphans of an exec outlive its time limit. scripts/deb.sh recommends the same version.
	CrunMin = "1.21"
)

// defaultVersions has the versions for a source that names none, oldest first. New apps get the last row. Only append
// to this list: a live app keeps the row that it was first deployed with.
//
// Sources: docker-library/official-images and endoflife.date (both 2 January 2027).
var defaultVersions = []Versions{
	{
		Date: "2026-12", Node: "24", Python: "3.13", Ruby: "3.4", SiteRuby: "3.3", PHP: "8.4", Go: "1", Java: "21",
		Elixir: "1.18", DotNet: "8.0", Debian: "bookworm", PNPM: "10", PGVector: "17",
	},
	{
		Date: "2027-01", Node: "26", Python: "3.14", Ruby: "4.0", SiteRuby: "3.3", PHP: "8.5", Go: "1.27", Java: "25",
		Elixir: "1.20", DotNet: "10.0", Debian: "trixie", PNPM: "10", PGVector: "18",
	},
}

// The images and tools that every generated Dockerfile gets in the same version. uv, Poetry, Pipenv and the migration
// tools for Rust are always installed in their newest one.
//
// Sources: those of defaultVersions, php/pie (31 December 2026), and the npm registry (10 January 2027).
const (
	Alpine   = "alpine:3"
	Nginx    = "nginx:1-alpine"
	Composer = "composer:2"
	PGVector = "pgvector/pgvector:pg"
	PIE      = "ghcr.io/php/pie:1-bin"
	Hugo     = "ghcr.io/gohugoio/hugo"
	DotNet   = "mcr.microsoft.com/dotnet/"

	Maven = "3"
	Rust  = "1"
	Bun   = "1"
	Yarn  = "1" // for a yarn.lock in the classic format

	Goose   = "github.com/pressly/goose/v3/cmd/goose@v3.24.1"
	Migrate = "github.com/golang-migrate/migrate/v4/cmd/migrate@v4.18.1"
)

// The images that only old sources get. Docker no longer builds them, but they can still be pulled.
const (
	OldComposer = "composer:1"
	OldMongo    = "mongo:4.4"
	OldDebian   = "bookworm" // still built; for compilers and libraries from before the current one
)

// The first versions that have something, or lack it.
//
// Sources: nodejs/docker-node and docker-library/php (both December 2026), and the history of official-images.
const (
	NodeNeedsLibatomic = 25
	PHPWithoutPECL     = "8.6" // its image has no mbstring either
	RustAfterOldDebian = "1.89"
	HugoFirstImage     = "0.137"
)

// reasons says why a default is not the newest series. The check reports each newer series that has no reason here.
var reasons = []Reason{
	{"postgres:18", "20", "19 came out in November 2026, and extensions and drivers take months to support a release"},
	{"mysql:8.4", "10", "a default is the same at AWS, where 9.7 refuses connections without TLS"},
	{"mariadb:11.4", "13", "a default is the same at AWS, where later releases refuse connections without TLS"},
	{"redis:7.2", "9", "it is the last series under the BSD licence, and still gets fixes"},
	{"mongo:8.0", "10", "the rack's scripts have never run with 9.0, and 8.0 still gets fixes"},
	{"python:3.14", "3.16", "Django 5.2 LTS and 6.0 do not support 3.15, and packages pinned before it have no wheels"},
	{"ruby:4.0", "4.2", "it came out on 25 December 2026, so few lock files have precompiled gems for it"},
	{"ruby:3.3", "4.2", "only for static sites: the github-pages gem and many Jekyll themes need Ruby 3.3"},
	{"php:8.5", "8.7", "it came out in November 2026, and packages and extensions take months to support a release"},
	{"gradle:8", "10", "only before Java 25, for builds without a wrapper, which often use what Gradle 9 has removed"},
	{"pnpm@10", "", "its lock file looks like that of 11, which fails if a package has an unapproved build script"},
	{DotNet + "sdk:10.0", "", "11 has no long-term support"},
	{Goose, "", "it only runs files of SQL, and later versions may have to fetch a newer Go than the app's"},
	{Migrate, "", "it only runs files of SQL, and later versions may have to fetch a newer Go than the app's"},
}

// NodeReleases are the long-term releases of Node, with the names that .nvmrc can have for them.
var NodeReleases = []NodeRelease{
	{4, "argon"}, {6, "boron"}, {8, "carbon"}, {10, "dubnium"}, {12, "erbium"}, {14, "fermium"}, {16, "gallium"},
	{18, "hydrogen"}, {20, "iron"}, {22, "jod"}, {24, "krypton"}, {26, "lithium"},
}

// RubySeries are the series of Ruby that have an image.
var RubySeries = []string{"2.3", "2.4", "2.5", "2.6", "2.7", "3.0", "3.1", "3.2", "3.3", "3.4", "4.0", "4.1"}

// JavaReleases are the long-term releases of Java.
var JavaReleases = []JavaRelease{
	{Version: 8, Gradle: "8", Tomcat: "9"},
	{Version: 11, Gradle: "8", Tomcat: "10"},
	{Version: 17, Gradle: "8", FirstGradle: "7.3", Tomcat: "11"},
	{Version: 21, Gradle: "8", FirstGradle: "8.5", Tomcat: "11"},
	{Version: 25, Gradle: "9", FirstGradle: "9.1", Tomcat: "11"},
}

// JavaxTomcat is the last version of Tomcat with the packages named javax.
const JavaxTomcat = "9"

// Installers are the versions of pnpm and Yarn that write a format of the lock file. The newest ones may not run on the
// app's Node.
var Installers = map[string]string{
	"pnpm 5": "7", "pnpm 6": "8",
	"yarn 4": "2", "yarn 5": "3", "yarn 6": "3", "yarn 7": "4", "yarn 8": "4", "yarn 9": "4", "yarn 10": "4",
}

// FirstEra is the year of the first of Eras. Older sources get that one too, because the tools of their own time no
// longer reach the registries.
const FirstEra = 2020

// Eras have the versions that most packages of a year run on.
var Eras = []Versions{
	{Node: "16", Python: "3.8", Ruby: "2.7", PHP: "7.4", Elixir: "1.14"},
	{Node: "16", Python: "3.9", Ruby: "2.7", PHP: "7.4", Elixir: "1.14"},
	{Node: "18", Python: "3.10", Ruby: "3.1", PHP: "8.1", Elixir: "1.14"},
	{Node: "20", Python: "3.11", Ruby: "3.2", PHP: "8.2", Elixir: "1.17"},
	{Node: "22", Python: "3.12", Ruby: "3.3", PHP: "8.3", Elixir: "1.17"},
	{Node: "22", Python: "3.13", Ruby: "3.4", PHP: "8.4", Elixir: "1.18"},
}

// HugoReleases are the versions for sites whose last commit is from a month or later.
var HugoReleases = []struct{ Month, Version string }{
	{"2025-02", "0.145.0"}, {"2025-06", "0.147.9"}, {"2025-11", "0.152.2"},
}
