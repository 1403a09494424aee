// Package types stands in for the results of a verification; see package policy.
package types

import "github.com/sigstore/sigstore-go/pkg/fulcio/certificate"

// SignatureInfo has the fields that BuildKit mentions.
type SignatureInfo struct {
	Signer     *certificate.Summary
	Timestamps []struct{}
}
