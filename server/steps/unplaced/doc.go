// Package unplaced ends the builds and one-offs that wait for a node in vain, by the rule of package waiting. So no
// client waits forever, and abandoned work does not start days later. Hooks, helpers, timer runs and tasks are left to
// the steps that create them.
package unplaced
