//go:build !linux

package convox

import "net"

// disconnected always returns false on other systems, where racks do not run.
func disconnected(net.Conn) bool { return false }
