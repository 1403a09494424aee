// Package real runs apps that others wrote, as their users would: WordPress with MariaDB and Redmine with Postgres,
// from Debian's packages. The package contains only tests. The Dockerfiles and manifests are in testdata.
package real
