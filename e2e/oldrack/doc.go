// Package oldrack has a full rack of each release, as its programs left it on the disk, and what it answered then.
// e2e/bubble opens them with the current code. So the data of every release are tested without its programs.
//
// A file in testdata is never written again. After a release, add it to programs.Releases, and write its file with:
//
//	make long RUN=TestStoreRacks
//
// The keys and tokens in the files belong to these racks alone.
package oldrack
