package secrets

import (
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
)

// Channel opens the target of a channel.
func (s *Box) Channel(c *state.Channel) (api.ChannelTarget, error) {
	return open[api.ChannelTarget](s.keyring, c.Sealed, "channel/"+c.Owner()+"/"+c.Name)
}

// SealChannel sets the target of a channel.
func (s *Box) SealChannel(c *state.Channel, target api.ChannelTarget) (err error) {
	c.Sealed, err = seal(s.keyring, target, "channel/"+c.Owner()+"/"+c.Name)
	return err
}

// GitHost opens the secrets of a git host.
func (s *Box) GitHost(h *state.GitHost) (state.GitSecrets, error) {
	return open[state.GitSecrets](s.keyring, h.Sealed, "git/"+h.Name+"/"+h.URL)
}

// SealGitHost seals the secrets of a git host.
func (s *Box) SealGitHost(name, url string, secrets state.GitSecrets) ([]byte, error) {
	return seal(s.keyring, secrets, "git/"+name+"/"+url)
}

// DeployKey opens the private SSH key of a connection, or its token; "" if it has none.
func (s *Box) DeployKey(g *state.GitConnection) (string, error) {
	return open[string](s.keyring, g.SealedKey, fmt.Sprint("deploy-key/", g.RepositoryID))
}

// SealDeployKey seals a connection's private SSH key or token. Its repository ID stays when the app is renamed.
func (s *Box) SealDeployKey(repository int64, key string) ([]byte, error) {
	return seal(s.keyring, key, fmt.Sprint("deploy-key/", repository))
}

func loginSecretOf(p api.LoginProvider) string { return "login/" + p.Issuer + " " + p.ClientID }

func refreshOf(p api.Person) string { return "refresh/" + p.Issuer + " " + p.Subject }

// LoginProvider opens the secret of the rack at its provider.
func (s *Box) LoginProvider(p *state.LoginProvider) (string, error) {
	return open[string](s.keyring, p.Sealed, loginSecretOf(p.LoginProvider))
}

// SealLoginProvider seals the rack's secret at its login provider.
func (s *Box) SealLoginProvider(p api.LoginProvider, secret string) ([]byte, error) {
	return seal(s.keyring, secret, loginSecretOf(p))
}

// Refresh opens the refresh token of a person.
func (s *Box) Refresh(p *state.Person) (string, error) {
	return open[string](s.keyring, p.Sealed, refreshOf(p.Person))
}

// SealRefresh seals the refresh token of a person; nil for none.
func (s *Box) SealRefresh(p api.Person, token string) ([]byte, error) {
	if token == "" {
		return nil, nil
	}
	return seal(s.keyring, token, refreshOf(p))
}
