// Package standbys decides the roles of the copies of a Postgres database: which standbys it has, which of them may
// acknowledge commits, and when one takes over. DESIGN.md has the protocol, and why it loses no commit.
//
// A Watch is what the leader has heard from the copies of one database. Step returns at most one command, and the
// orders that are due; Answered takes their answers. A new leader begins with an empty Watch.
package standbys
