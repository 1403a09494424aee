// Package images builds the base images for tests and `make up` from what the machine already has, and pushes them to
// a rack's registry. It needs no other registry.
//
// Busybox holds the machine's static busybox; Golang adds its Go toolchain. The same input gives the same
// digest: entries are sorted, owned by root and have one fixed time.
package images
