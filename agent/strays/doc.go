// Package strays finds the data that a process has written outside its volumes, and keeps them for a day after its end.
//
// It reads the writable layer of the container. Apps write caches and logs there all the time, so the rules are narrow:
// a file with the header of SQLite, and files that came after the start into a directory for uploads.
package strays
