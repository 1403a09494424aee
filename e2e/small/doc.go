// Package small tests a rack on one small server: a host of e2e/hosts with 1,920 MiB of memory for the server, the
// agent and all containers, and a loop disk that can lose its unwritten data. TestBench compares its memory with
// Docker's. TestLife puts it through builds, restores, reboots and faults; -args -life 5m -seed 7 sets its length and
// its order, and -rounds picks kinds of rounds by a regular expression.
// TestWhoIsKilledForMemory runs it out of memory.
package small
