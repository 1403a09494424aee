// Package autoscale makes the number of copies follow their load. It does not measure and does not decide: agents
// measure the load of processes, and steps/autoscale decides how many copies it requires.
package autoscale
