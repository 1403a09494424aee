// Package image stands in for the code that finds the signatures of an image; see package policy.
package image

import (
	"context"
	"errors"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

var errUnsupported = errors.New("this program cannot read the signatures of images")

// ReferrersProvider is never asked for anything.
type ReferrersProvider interface{}

// Manifest has the field that BuildKit mentions.
type Manifest struct{ ocispec.Descriptor }

// SignatureChain has the fields that BuildKit mentions.
type SignatureChain struct{ ImageManifest, AttestationManifest, SignatureManifest *Manifest }

// OCIManifest always fails.
func (*SignatureChain) OCIManifest(context.Context, *Manifest) (*ocispec.Manifest, error) {
	return nil, errUnsupported
}

// ResolveSignatureChain always fails.
func ResolveSignatureChain(
	context.Context, ReferrersProvider, ocispec.Descriptor, *ocispec.Platform,
) (*SignatureChain, error) {
	return nil, errUnsupported
}

// ReadBlob always fails.
func ReadBlob(context.Context, ReferrersProvider, ocispec.Descriptor) ([]byte, error) {
	return nil, errUnsupported
}
