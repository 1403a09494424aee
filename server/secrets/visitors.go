package secrets

import (
	"fmt"

	"golang.org/x/crypto/bcrypt"

	"slipway/api"
)

// NewVisitorPassword generates the password for the visitors of an app.
func (s *Box) NewVisitorPassword(a *api.App) (api.VisitorPassword, error) {
	password := NewPassword()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost) // 128 random bits need no slow hash
	if err != nil {
		return api.VisitorPassword{}, err
	}
	sealed, err := seal(s.keyring, password, visitorsOf(a))
	return api.VisitorPassword{Hash: string(hash), Sealed: sealed}, err
}

// VisitorPassword opens the password of an app that has one.
func (s *Box) VisitorPassword(a *api.App) (string, error) {
	return open[string](s.keyring, a.VisitorPassword.Sealed, visitorsOf(a))
}

// visitorsOf binds a password to an app by the time of its creation, which a rename does not change.
func visitorsOf(a *api.App) string { return fmt.Sprint("visitors/", a.Created.UnixNano()) }
