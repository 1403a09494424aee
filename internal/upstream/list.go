// Package upstream is the one list of what Slipway assumes about the versions of other people's software: the default
// images, the images that get no more fixes, and the versions that a machine needs. These facts go out of date, so the
// release steps in CONTRIBUTING.md review this file.
//
// Last reviewed: 2027-01-05. Each table names its sources, and how recent they were.
package upstream

// Pooler is the repository of the image with PgBouncer, whose makers publish none.
const Pooler = "edoburu/pgbouncer"

// defaultTags has every tag that has been the default of a repository, oldest first. New resources get the last one.
// Only append to these lists: a resource keeps its image only if its tag is listed.
//
// Sources: docker-library/official-images (August 2026), postgis/docker-postgis (April 2026), endoflife.date for Valkey
// (August 2026), and edoburu/docker-pgbouncer (June 2026). The pooler's tag is newer than that copy, and is known from
// projects that pin it (November 2026).
var defaultTags = map[string][]string{
	"postgres":        {"17"},
	"postgis/postgis": {"17-3.5", "18-3.6"},
	"mysql":           {"8.4"},
	"mariadb":         {"11.4"},
	"redis":           {"7.2"},
	"valkey/valkey":   {"8"},
	"mongo":           {"8.0"},
	"memcached":       {"1.6"},
	Pooler:            {"v1.24.1-p1", "v1.26.1-p0"},
}

// ended lists the images that get no more security fixes. The current default must be a valid upgrade from each.
//
// Sources: endoflife.date (August 2026), and those of defaultTags. The Debian images of PostGIS before 18 are built on
// Postgres images for Debian 11, which were last updated in August 2025. Their Alpine variants are still maintained.
var ended = []End{
	{Repository: "postgres", Series: "9.6", Since: "November 2021"},
	{Repository: "postgres", Series: "10", Since: "November 2022"},
	{Repository: "postgres", Series: "11", Since: "November 2023"},
	{Repository: "postgres", Series: "12", Since: "November 2024"},
	{Repository: "postgres", Series: "13", Since: "November 2025"},
	{Repository: "postgres", Series: "14", Since: "November 2026"},
	{Repository: "postgis/postgis", Series: "14-3.5", Exact: true, Since: "August 2025"},
	{Repository: "postgis/postgis", Series: "15-3.5", Exact: true, Since: "August 2025"},
	{Repository: "postgis/postgis", Series: "16-3.5", Exact: true, Since: "August 2025"},
	{Repository: "postgis/postgis", Series: "17-3.5", Exact: true, Since: "August 2025"},
	{Repository: "mysql", Series: "5.6", Since: "February 2021"},
	{Repository: "mysql", Series: "5.7", Since: "October 2023"},
	{Repository: "mysql", Series: "8.0", Since: "April 2026"},
	{Repository: "redis", Series: "5", Since: "April 2022"},
	{Repository: "redis", Series: "6.0", Since: "May 2022"},
	{Repository: "redis", Series: "7.0", Since: "July 2024"},
	{Repository: "mongo", Series: "5", Since: "October 2024"},
	{Repository: "mongo", Series: "6", Since: "July 2025"},
	{Repository: Pooler, Series: "v1.24", Since: "April 2025"},
}

// The oldest versions that work. An older one fails slipwayd check, except that a node with an older crun uses runc.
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

// advisories lists the vulnerabilities that slipwayd check warns of, the most serious of each program first.
//
// Sources: runc's CHANGELOG.md and crun's NEWS (both August 2026). containerd has no entry: CVE-2026-53488 is in its
// CRI plugin, which Slipway does not use.
var advisories = []Advisory{
	{
		Program: "runc", Flaw: "container escapes (CVE-2025-31133, CVE-2025-52565, CVE-2025-52881)",
		Fixed: []string{"1.2.8", "1.3.3", "1.4.0-rc.3"},
	},
	{
		Program: "runc", Flaw: "limited writes to the host through a link at /dev (CVE-2026-41579)",
		Fixed: []string{"1.3.6", "1.4.3", "1.5.0-rc.3"},
	},
	{
		Program: "crun", Flaw: "devices created on the host through a link at /dev (CVE-2026-47766)",
		Fixed: []string{"1.28"},
	},
}
