// Package workqueue is empty. The tests of PromQL import it, so "go mod tidy" must find it.
package workqueue
