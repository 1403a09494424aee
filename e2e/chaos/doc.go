// Package chaos checks the guarantees for reads and writes while servers are killed, restarted, paused and cut off
// from each other. Histories of concurrent calls must be linearizable (github.com/anishathalye/porcupine). At the end,
// every acknowledged write must exist, and all replicas must have equal bytes. Events must arrive in order, with no
// gaps and no duplicates.
//
// In the first kind of test, the servers are real replicas (raftstore, hashicorp/raft, bbolt) with their own
// directories. The network between them, and to their clients, loses, delays and repeats messages. Everything runs in
// virtual time (testing/synctest) with the timeouts of the product, so that an election takes no real time, and the
// load of the machine does not matter.
//
// The second kind uses three real servers in real time, each with its own host and disk (e2e/hosts). They are killed,
// paused with SIGSTOP, cut off, partitioned, and replaced by new ones. They lose power, together with everything that
// was not synced, and their disks become full, slow or stop responding. The tests call them through the API, like the
// CLI, and three clients follow their events.
//
//	go test ./e2e/chaos                                 what CI runs
//	go test ./e2e/chaos -run TestReplicas -args -seed 7 one seed
//	make long RUN=UnderFaults                           for longer
//
// The seed determines the faults, the calls and their times, but not the order of goroutines, so a failure may need a
// few runs to occur again. When a test fails, it prints the calls around the wrong result, and the path of an HTML
// page with all of them.
package chaos
