// Command sliplog writes the output of one container to its log. Containerd's shim starts it as a binary logger (a
// "binary://" URI), and it runs exactly as long as there is output. A restart of the agent or of containerd does not
// affect it, and it never blocks the application.
//
// The protocol: descriptors 3 and 4 are the read ends of the container's stdout and stderr; descriptor 5 is closed
// once sliplog is ready. The arguments are pairs, in any order:
//
//	dir <path>     directory of the log; required
//	max <bytes>    limit of all segments together; 16 MiB if not given
//
// The format of the log is documented in package runtime/logfmt. Signals that would end sliplog are ignored: it ends
// at the end of its input. It imports only the standard library and runtime/logfmt, and uses about 3 MiB of memory.
// Goroutines: one per stream.
//
// As the only small static program on a node, it has three more uses, inside containers. "sliplog nofile SOFT HARD
// COMMAND..." runs a command with a limit of open files; see limiterPath in runtime/containerd. "sliplog probe" is the
// program of the probe container; see agent/hostprobe. "sliplog await COMMAND..." runs a command after "sliplog
// synced" has run in the same container; see api.SyncGatePath.
package main
