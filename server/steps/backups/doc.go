// Package backups decides when the rack backs up a database: once a night, each at its own time. Package
// slipway/server/data/backups makes the backups.
package backups
