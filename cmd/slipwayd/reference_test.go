package main

import (
	"testing"

	"slipway/docs"
)

// TestReference checks that docs/slipwayd.md has the help of every command. `make reference` rewrites it.
func TestReference(t *testing.T) {
	if err := docs.CheckReference("../../docs/slipwayd.md", rootCommand()); err != nil {
		t.Error(err)
	}
}
