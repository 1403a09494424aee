// Package tidy checks what protects the design and the compiler does not see: which package may import which, that pure
// code has no effects, that old formats stay in one place, and that tests keep to themselves.
package tidy
