package main

import (
	"testing"

	"slipway/docs"
)

// TestReference checks that docs/reference/slipwayd.md has the help of every command. `make reference` rewrites it.
func TestReference(t *testing.T) {
	if err := docs.CheckReference("../../docs/reference/slipwayd.md", rootCommand()); err != nil {
		t.Error(err)
	}
}
