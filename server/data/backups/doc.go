// Package backups makes the database backups that the state asks for, and verifies them.
//
// A backup is a compressed and encrypted dump. Its file is one of the objects that every server keeps (package
// objects). The file is an age stream with its own key, which is sealed in the state. It contains two gzip members:
// the dump, and row counts as JSON, which only older servers use.
//
// To verify a backup, the dump is loaded into a separate process, which has the image and the settings of the resource
// but neither its data nor its name. That database is dumped again, and the second dump must have everything that the
// first has. Rejected: counting rows in the live database, which races with the app and sees nothing but rows.
//
// If the rack has a bucket of an S3-compatible service, every file is stored there too. It counts only after it was
// read back. It is read from there if no server has it. When the state forgets a backup, it records the file as a
// leftover until it is removed from the bucket.
//
// A restore starts a separate database on a new generation of the volume, on any node, loads the dump into it and shuts
// it down. Only then does the state switch to that generation. If the leader changes before, it begins anew, or fails.
//
// Runner runs on the leader. It has no state of its own: a new leader starts unfinished backups
// again. Memory use does not depend on the number of rows.
package backups
