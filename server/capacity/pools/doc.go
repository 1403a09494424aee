// Package pools gets machines for pools and gives them back, as steps/pools decides. Run is on the leader and does
// not block its loop: every provider may be slow, refuse, or not do what it says.
package pools
