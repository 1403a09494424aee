package secrets

import (
	"cmp"
	"encoding/json"
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/resolve"
)

// Keyring encrypts the secrets in the state. raftstore/keyring implements it. The additional data binds a sealed value
// to the object that contains it.
type Keyring interface {
	Seal(plain, aad []byte) []byte
	// SealStable gives equal results for equal inputs.
	SealStable(plain, aad []byte) []byte
	Open(sealed, aad []byte) ([]byte, error)
	// Digest returns a keyed digest: equal digests mean equal contents.
	Digest(plain []byte) string
}

// Box seals and opens the secret parts of objects. Nothing else knows their format: JSON, bound to the kind and
// the ID of the object.
type Box struct {
	keyring Keyring
}

// New returns the Box of a keyring.
func New(k Keyring) *Box { return &Box{keyring: k} }

// Release opens the secrets of a release.
func (s *Box) Release(r *api.Release) (api.ReleaseSecrets, error) {
	stored, err := open[storedSecrets](s.keyring, r.Sealed, "release/"+string(r.ID))
	return resolve.Hosts(r, stored.whole()), err
}

// SealRelease sets the sealed part of a release, and the digest of its environment.
func (s *Box) SealRelease(r *api.Release, secrets api.ReleaseSecrets) error {
	plain, err := json.Marshal(secrets.Env) // sorted by name: equal environments have equal digests
	if err != nil {
		return fmt.Errorf("release %s: encode the environment: %w", r.ID, err)
	}
	r.EnvDigest = s.keyring.Digest(plain)
	r.Links = nil // the secrets have the current host names
	r.Sealed, err = seal(s.keyring, share(secrets), "release/"+string(r.ID))
	return err
}

// Build opens the secrets of a build.
func (s *Box) Build(b *api.Build) (api.BuildSecrets, error) {
	secrets, err := open[api.BuildSecrets](s.keyring, b.Sealed, "build/"+string(b.ID))
	if secrets.Env == nil {
		secrets.Env = map[string]string{}
	}
	return secrets, err
}

// SealBuild sets the sealed part of a build, and moves the arguments there.
func (s *Box) SealBuild(b *api.Build, secrets api.BuildSecrets) error {
	secrets.Args, b.Options.Args = b.Options.Args, nil
	var err error
	b.Sealed, err = seal(s.keyring, secrets, "build/"+string(b.ID))
	return err
}

// Command opens the command of a one-off. If it is empty, the command of the image runs.
func (s *Box) Command(p *api.Process) ([]string, error) {
	if p.Run == nil {
		return nil, nil
	}
	return open[[]string](s.keyring, p.Run.Sealed, "process/"+string(cmp.Or(p.Run.First, p.ID)))
}

// SealCommand sets the sealed part of a one-off.
func (s *Box) SealCommand(p *api.Process, command []string) error {
	var err error
	p.Run.Sealed, err = seal(s.keyring, command, "process/"+string(p.ID))
	return err
}

// Variables opens the variables that a one-off gets in addition to the environment of its release.
func (s *Box) Variables(p *api.Process) (map[string]string, error) {
	if p.Run == nil {
		return nil, nil
	}
	return open[map[string]string](s.keyring, p.Run.Env, "variables/"+string(cmp.Or(p.Run.First, p.ID)))
}

// SealVariables sets the additional variables of a one-off.
func (s *Box) SealVariables(p *api.Process, env map[string]string) error {
	var err error
	p.Run.Env, err = seal(s.keyring, env, "variables/"+string(p.ID))
	return err
}

// Backup opens the key of a backup.
func (s *Box) Backup(b *api.Backup) (string, error) {
	return open[string](s.keyring, b.Sealed, "backup/"+string(b.ID))
}

// SealBackup sets the key of a backup.
func (s *Box) SealBackup(b *api.Backup, key string) error {
	var err error
	b.Sealed, err = seal(s.keyring, key, "backup/"+string(b.ID))
	return err
}

// Logins opens the passwords of a resource whose password has been changed.
func (s *Box) Logins(r *api.VolumeRecord) (api.Logins, error) {
	return open[api.Logins](s.keyring, r.Password.Sealed, "logins/"+string(r.ID))
}

// SealLogins seals the passwords of a resource.
func (s *Box) SealLogins(r *api.VolumeRecord, logins api.Logins) ([]byte, error) {
	return seal(s.keyring, logins, "logins/"+string(r.ID))
}

// Store opens the secret key of the bucket for backups.
func (s *Box) Store(b *state.BackupStore) (string, error) {
	return open[string](s.keyring, b.Sealed, "bucket/"+b.URL())
}

// SealStore sets the secret key of the bucket for backups.
func (s *Box) SealStore(b *state.BackupStore, key string) error {
	var err error
	b.Sealed, err = seal(s.keyring, key, "bucket/"+b.URL())
	return err
}

// Registry opens the login of a registry.
func (s *Box) Registry(r *state.Registry) (api.RegistryLogin, error) {
	password, err := open[string](s.keyring, r.Sealed, "registry/"+r.Key())
	return api.RegistryLogin{Server: r.Server, Username: r.Username, Password: password}, err
}

// SealRegistry sets the sealed part of the login of a registry.
func (s *Box) SealRegistry(r *state.Registry, password string) error {
	var err error
	r.Sealed, err = seal(s.keyring, password, "registry/"+r.Key())
	return err
}

// Certificate opens the key of a certificate, in PEM.
func (s *Box) Certificate(r *state.Certificate) (string, error) {
	return open[string](s.keyring, r.Sealed, "certificate/"+r.ID)
}

// SealCertificate sets the key of a certificate.
func (s *Box) SealCertificate(r *state.Certificate, key string) error {
	var err error
	r.Sealed, err = seal(s.keyring, key, "certificate/"+r.ID)
	return err
}

// Drain opens the target of a drain.
func (s *Box) Drain(r *state.LogDrain) (api.DrainTarget, error) {
	return open[api.DrainTarget](s.keyring, r.Sealed, "drain/"+r.Name)
}

// SealDrain sets the target of a drain.
func (s *Box) SealDrain(r *state.LogDrain, target api.DrainTarget) error {
	var err error
	r.Sealed, err = seal(s.keyring, target, "drain/"+r.Name)
	return err
}

// Certifier opens the secrets of the rack's account at the CA that signs certificates.
func (s *Box) Certifier(r *state.Certifier) (state.CertifierSecrets, error) {
	return open[state.CertifierSecrets](s.keyring, r.Sealed, "certifier/"+r.Directory)
}

// SealCertifier sets the secrets of the rack's account at the CA that signs certificates.
func (s *Box) SealCertifier(r *state.Certifier, secrets state.CertifierSecrets) error {
	var err error
	r.Sealed, err = seal(s.keyring, secrets, "certifier/"+r.Directory)
	return err
}

// Order opens the key of a certificate that the rack has ordered, in PEM.
func (s *Box) Order(host string, o *state.CertificateOrder) (string, error) {
	return open[string](s.keyring, o.Sealed, "order/"+host)
}

// SealOrder sets the key of a certificate that the rack has ordered.
func (s *Box) SealOrder(host string, o *state.CertificateOrder, key string) error {
	var err error
	o.Sealed, err = seal(s.keyring, key, "order/"+host)
	return err
}

// DNSProvider opens the variables of a DNS provider.
func (s *Box) DNSProvider(r *state.DNSProvider) (map[string]string, error) {
	return open[map[string]string](s.keyring, r.Sealed, "dns/"+r.Name)
}

// SealDNSProvider sets the variables of a DNS provider.
func (s *Box) SealDNSProvider(r *state.DNSProvider, variables map[string]string) error {
	var err error
	r.Sealed, err = seal(s.keyring, variables, "dns/"+r.Name)
	return err
}

// TicketKeys opens the keys for the tickets of TLS sessions, in PEM.
func (s *Box) TicketKeys(r *state.TicketKeys) (string, error) {
	return open[string](s.keyring, r.Sealed, "tickets")
}

// SealTicketKeys sets the keys for the tickets of TLS sessions.
func (s *Box) SealTicketKeys(r *state.TicketKeys, keys string) error {
	var err error
	r.Sealed, err = seal(s.keyring, keys, "tickets")
	return err
}

// Machine opens the secret with which a machine of a provider joins.
func (s *Box) Machine(id api.NodeID, sealed []byte) (string, error) {
	return open[string](s.keyring, sealed, "machine/"+string(id))
}

// SealMachine seals the secret with which a machine of a provider joins.
func (s *Box) SealMachine(id api.NodeID, secret string) ([]byte, error) {
	return seal(s.keyring, secret, "machine/"+string(id))
}

// Webhook opens the secret that the webhook of a pool expects.
func (s *Box) Webhook(f *state.Fleet) (string, error) {
	return open[string](s.keyring, f.Secret, "webhook/"+f.URL)
}

// SealWebhook seals the secret that a webhook expects.
func (s *Box) SealWebhook(url, secret string) ([]byte, error) {
	return seal(s.keyring, secret, "webhook/"+url)
}

// Cloud opens the secret key of the account at AWS.
func (s *Box) Cloud(c *state.Cloud) (string, error) {
	return open[string](s.keyring, c.Secret, "aws/"+c.AccessKey+"/"+c.Endpoint)
}

// SealCloud seals the secret key of an account at AWS. It is only for this access key and endpoint.
func (s *Box) SealCloud(accessKey, endpoint, secret string) ([]byte, error) {
	return seal(s.keyring, secret, "aws/"+accessKey+"/"+endpoint)
}

// Managed opens the password of a resource at AWS; "" if it has none.
func (s *Box) Managed(r *state.ManagedResource) (string, error) {
	return open[string](s.keyring, r.Sealed, "managed/"+r.ID)
}

// SealManaged seals the password of a resource at AWS.
func (s *Box) SealManaged(id, password string) ([]byte, error) {
	return seal(s.keyring, password, "managed/"+id)
}

// Values opens what AWS has told about the references of an app, by reference. nil has none.
func (s *Box) Values(v *state.CloudValues) (map[string]string, error) {
	if v == nil {
		return nil, nil
	}
	return open[map[string]string](s.keyring, v.Sealed, "values/"+string(v.App))
}

// SealValues seals the values of an app's references.
func (s *Box) SealValues(app api.AppName, values map[string]string) ([]byte, error) {
	return seal(s.keyring, values, "values/"+string(app))
}

func seal(k Keyring, noun any, about string) ([]byte, error) {
	plain, err := json.Marshal(noun)
	if err != nil {
		return nil, fmt.Errorf("%s: encode secrets: %w", about, err)
	}
	return k.Seal(plain, []byte(about)), nil
}

// open opens what seal returned. If that is empty, it returns the zero value.
func open[T any](k Keyring, sealed []byte, about string) (T, error) {
	var noun T
	if len(sealed) == 0 {
		return noun, nil
	}
	plain, err := k.Open(sealed, []byte(about))
	if err != nil {
		return noun, fmt.Errorf("%s: decrypt secrets: %w", about, err)
	}
	if err := json.Unmarshal(plain, &noun); err != nil {
		return noun, fmt.Errorf("%s: decode secrets: %w", about, err)
	}
	return noun, nil
}
