// Package boltlog stores a Raft log and its stable values. They are in a bbolt tree, with a write-ahead journal of two
// files that are reused.
//
// An append is one write to the journal and one fdatasync. When a journal file is full, one transaction copies it to
// the tree while appends continue in the other file. If the journal has no room for an append, because it is large or
// the disk is full, it goes directly to the tree, which has reserved disk space for this. Cuts go to the tree. The
// stable values have a small file that is overwritten. After Close, the tree has the whole log. A receipt
// records how far the files reached, so that Open can tell damage from a power cut.
//
// A full disk only fails one append. After any other error, the log accepts no more writes (Failed). The package knows
// Raft's types and nothing else of the rack.
//
// Goroutines: at most one, for the transaction in the background; Close waits for it.
package boltlog
