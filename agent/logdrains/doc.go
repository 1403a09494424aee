// Package logdrains sends what the processes of this node write to the targets of the rack's log drains.
//
// Each drain has a goroutine, so a bad target does not delay the others. It reads the files that cmd/sliplog writes,
// and never blocks an app: while the target is slow or away, the lines stay in the files. The drain stores its place in
// each log next to it, and logfmt.Writer keeps what a drain still needs, up to a limit. Next decides what follows from
// an answer of the target; the rest of the package reads and sends.
//
// A target (target_*.go) is a syslog server, a file, or a service with HTTP. It sends one batch at a time, and says
// what became of it.
package logdrains
