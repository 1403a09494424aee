// Package vm tests the installed package on a typical host: Debian with systemd and cgroup v2, in a virtual machine.
// make long runs it.
package vm
