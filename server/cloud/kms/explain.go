package kms

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/awsjson"
)

// advice is what to do when KMS refuses a call, by its codes.
var advice = map[string]string{
	"AccessDeniedException": "allow kms:Decrypt and kms:GenerateDataKey for this key to the role of the server",
	"DisabledException":     "enable the key at AWS",
	"KMSInvalidStateException": "if the key is about to be deleted, cancel that at AWS and enable the key, " +
		"or nothing can open the keyring any more",
	"NotFoundException": "correct --kms-key of the server; if the key was deleted, nothing can open what it has encrypted, " +
		"so empty the data directory and join the rack again",
	"InvalidKeyUsageException": "choose a symmetric key for encryption with --kms-key",
	"InvalidCiphertextException": "the keyring is damaged, or was made for another rack; " +
		"copy the file from another server of this rack",
	"IncorrectKeyException": "the keyring does not belong to this key; copy the file from another server of this rack",
}

// badCredentials are the codes for credentials that AWS does not accept.
var badCredentials = []string{"ExpiredToken", "ExpiredTokenException", "IncompleteSignatureException",
	"InvalidClientTokenId", "InvalidSignatureException", "SignatureDoesNotMatch", "UnrecognizedClientException"}

// explain says in a sentence why a call failed, and what to do. The code is unavailable if the same call may succeed
// later, and denied if somebody has to do something.
func explain(err error, c *awsjson.Client, key string) error {
	if err == nil {
		return nil
	}
	no, refused := awsjson.RefusalOf(err)
	if !refused {
		return api.Errorf(api.CodeUnavailable,
			"KMS, which encrypts the keyring of this server, does not answer (%v); check that the server reaches %s", cause(err),
			cmp.Or(c.Endpoint, "https://kms."+c.Region+"."+awsjson.Domain(c.Region)))
	}
	text := "KMS refuses to use the key " + key + " for the keyring of this server: " + no.Code
	if m := strings.TrimRight(no.Message, ". "); m != "" {
		text += ": " + m
	}
	code := api.CodeDenied
	switch {
	case slices.Contains(badCredentials, no.Code): // first, because the SDK would retry with expired ones
		text += "; give this server other credentials for AWS"
	case c.Retries.IsErrorRetryable(err):
		code = api.CodeUnavailable
	case advice[no.Code] != "":
		text += "; " + advice[no.Code]
	}
	return api.Errorf(code, "%s (request %s)", text, cmp.Or(no.Request, "without an ID"))
}

// cause returns the innermost error. The others name parts of the SDK, which operators do not know.
func cause(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("no answer in time")
	}
	for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) {
		err = next
	}
	return err
}
