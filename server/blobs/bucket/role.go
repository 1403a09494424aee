package bucket

import (
	"context"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"slipway/api"
	"slipway/internal/awsjson"
)

// role gives the client the keys of the role that this machine has at EC2.
type role func() (credentials.Value, error)

func newRole() role {
	from := awsjson.Keys(api.RoleKey, "")
	return func() (credentials.Value, error) {
		keys, err := from.Retrieve(context.Background()) // the SDK has a time limit of its own
		return credentials.Value{AccessKeyID: keys.AccessKeyID, SecretAccessKey: keys.SecretAccessKey,
			SessionToken: keys.SessionToken, SignerType: credentials.SignatureV4}, err
	}
}

// Retrieve implements credentials.Provider.
func (r role) Retrieve() (credentials.Value, error) { return r() }

// RetrieveWithCredContext implements credentials.Provider.
func (r role) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return r()
}

// IsExpired implements credentials.Provider. The SDK keeps the keys, and knows when to renew them.
func (r role) IsExpired() bool { return true }
