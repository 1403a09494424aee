// Package upstream is the one list of what Slipway assumes about the versions of other people's software: the default
// images, the images that get no more fixes, and the versions that a machine needs. These facts go out of date, so the
// release steps in CONTRIBUTING.md review this file.
//
// Last reviewed: 2027-01-10. Each table names its sources, and how recent they were.
package upstream

// Pooler is the repository of the image with PgBouncer, whose makers publish none.
const Pooler = "edoburu/pgbouncer"

// defaultTags has every tag that has been the default of a repository, oldest first. New resources get the last one,
// which is the current version unless a comment says why not. Only append to these lists.
//
// Sources: docker-library/official-images (2 January 2027), postgis/docker-postgis (4 December 2026),
// edoburu/docker-pgbouncer (16 December 2026) and valkey-io/valkey-container (21 December 2026).
var defaultTags = map[string][]string{
	// Postgres 19 came out in November 2026, and has had no patch release yet. PostGIS uses the same Postgres.
	"postgres":        {"17", "18"},
	"postgis/postgis": {"17-3.5", "18-3.6", "18-3.7"},
	// These are LTS releases. The newest ones are MySQL 9.7 and MariaDB 12.3, but a default is the same in the rack and
	// at AWS, where those refuse connections without TLS, and the URL of a resource cannot turn it on.
	"mysql":   {"8.4"},
	"mariadb": {"11.4"},
	// This is the last series under the BSD licence. It still gets fixes.
	"redis":         {"7.2"},
	"valkey/valkey": {"8", "9"},
	// This is the last major release before 9.0, with which the rack's scripts have never run. It still gets fixes.
	"mongo":     {"8.0"},
	"memcached": {"1.6"},
	Pooler:      {"v1.24.1-p1", "v1.26.1-p0", "v1.26.2-p0"},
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
