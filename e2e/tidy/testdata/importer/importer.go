// Package importer is the smallest package that mentions the state.
package importer

import "slipway/raftstore/state"

// IsNil reports whether there is no view.
func IsNil(v *state.View) bool { return v == nil }
