// Package policy stands in for the module with which BuildKit verifies signed images and build caches. Slipway
// configures neither a source policy nor a signed cache, so nothing is ever verified.
package policy

import (
	"context"
	"errors"

	"github.com/opencontainers/go-digest"

	"github.com/moby/policy-helpers/types"
)

// Verifier accepts no signature.
type Verifier struct{}

// ArtifactVerifyOpt is an option that has no effect.
type ArtifactVerifyOpt struct{}

// WithSLSANotRequired returns an option.
func WithSLSANotRequired() ArtifactVerifyOpt { return ArtifactVerifyOpt{} }

// WithTlogThreshold returns an option.
func WithTlogThreshold(int) ArtifactVerifyOpt { return ArtifactVerifyOpt{} }

// VerifyArtifact always fails.
func (*Verifier) VerifyArtifact(
	context.Context, digest.Digest, []byte, ...ArtifactVerifyOpt,
) (*types.SignatureInfo, error) {
	return nil, errors.New("this program cannot verify signed build caches")
}
