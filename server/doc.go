// Package server is the control plane: one replica of the state, the services for clients and agents, the registry,
// and, on the leader, the loop that decides.
//
// It connects its subpackages, and leaves the decisions about apps and nodes to steps and to package scheduler. It
// never imports package agent.
//
// Goroutines: Run starts the listeners, the copying and collection of images and sources and, while this server leads,
// the loops in leader.go. All end with its context.
package server
