//go:build !linux

package develop

// watches returns nothing: only Linux tells it.
func watches() (used, limit int) { return 0, 0 }
