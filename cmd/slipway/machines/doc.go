// Package machines installs, adds, upgrades, reboots and cleans the machines of a rack over the user's own ssh.
//
// It keeps no state of its own. Each run asks the rack and the machines what is done, so the user can type a command
// again after any interruption. A step that changes a machine runs under a lock there, and goes on if the connection
// breaks. Secrets travel on standard input and output only.
//
// The files that end in _plan.go decide, and are pure. The files that end in scripts.go have all that runs on the
// machines.
package machines
