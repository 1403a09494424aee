// Package wal keeps an archive of each Postgres, MySQL and MariaDB in the vault, from which it can be restored to any
// second: base backups, and the WAL or the binary log, which the leader gets from the database.
//
// To restore, get a point from Runner.Find, and propose state.BeginRestore with it. The zero api.When is the latest
// one. To load a point into a process of your own, use Runner.Load.
//
// DESIGN.md has the layout of the vault and the reasons for it.
package wal
