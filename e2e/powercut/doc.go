// Package powercut gives tests an ext4 file system that can lose all data that was not synced, as in a power cut.
package powercut
