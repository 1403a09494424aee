package main

import (
	"testing"

	"slipway/cmd/slipway/shell"
	"slipway/docs"
)

// TestReference checks that docs/reference/cli.md has the help of every command. `make reference` rewrites it.
func TestReference(t *testing.T) {
	if err := docs.CheckReference("../../docs/reference/cli.md", rootCommand(shell.New(nil, nil, nil, nil))); err != nil {
		t.Error(err)
	}
}
