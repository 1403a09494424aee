package main

import (
	"testing"

	"slipway/cmd/slipway/shell"
	"slipway/docs"
)

// TestReference checks that docs/cli.md has the help of every command. `make reference` rewrites it.
func TestReference(t *testing.T) {
	if err := docs.CheckReference("../../docs/cli.md", rootCommand(shell.New(nil, nil, nil, nil))); err != nil {
		t.Error(err)
	}
}
