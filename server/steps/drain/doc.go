// Package drain moves the data off draining nodes. Package displace moves their other processes.
package drain
