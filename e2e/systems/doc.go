// Package systems runs tests of other packages on what this machine is not: another kernel, processor or version of
// containerd.
package systems
