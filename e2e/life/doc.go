// Package life has the one real rack of make test. It takes the usual app, with a database, a volume, a hook and a
// timer, through what every app meets. The other racks are left to make ci.
package life
