// Package aws asks AWS for what steps/managed decides, provides the machines of pools, and registers nodes with load
// balancers. It calls AWS only for racks whose operator has set an account. Its loops run on the leader, beside the
// main one.
package aws
