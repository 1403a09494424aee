package certificates

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"slipway/api"
	"slipway/raftstore/state"
)

// tellAgain is the wait before a CA is told a new e-mail address again after an error.
const tellAgain = time.Hour

// acmeClient is the client of a CA. It remembers how long the CA wants to be left alone.
type acmeClient struct {
	*acme.Client
	transport *http.Transport
	now       func() time.Time
	allowed   time.Time
	// limited means that it has refused because of a limit, and not said for how long.
	limited bool
	// away means that the last request got no answer, or an error of the CA itself.
	away bool
}

// newClient returns a client for the CA in the state.
func (r *runner) newClient(c *state.Certifier) (*acmeClient, error) {
	a := &acmeClient{transport: http.DefaultTransport.(*http.Transport).Clone(), now: r.Now}
	if c.Roots != "" {
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM([]byte(c.Roots)) {
			return nil, api.Errorf(api.CodeInvalid,
				"the roots for %s contain no certificate in PEM; set them again: slipway rack certs authority set", c.Directory)
		}
		a.transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	a.Client = &acme.Client{
		Directory: c.Directory, HTTPClient: &http.Client{Transport: a, Timeout: r.patience}, UserAgent: "slipway",
		PollTimeout: requestMax / 2,
	}
	return a, nil
}

func (a *acmeClient) close() { a.transport.CloseIdleConnections() }

// RoundTrip sends a request, and remembers when the CA allows the next one.
func (a *acmeClient) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := a.transport.RoundTrip(req)
	a.away = err != nil || res.StatusCode >= http.StatusInternalServerError
	if err != nil || res.StatusCode != http.StatusTooManyRequests && res.StatusCode != http.StatusServiceUnavailable {
		return res, err
	}
	after := res.Header.Get("Retry-After")
	if seconds, err := strconv.Atoi(after); err == nil {
		a.allowed = a.now().Add(time.Duration(seconds) * time.Second)
	} else if at, err := http.ParseTime(after); err == nil {
		a.allowed = at
	} else if res.StatusCode == http.StatusTooManyRequests {
		a.limited = true
	}
	return res, nil
}

// account returns the rack's account at the CA, and creates it if there is none.
func (r *runner) account(ctx context.Context, a *acmeClient, c *state.Certifier) (acme.Account, error) {
	if c.Account != "" {
		secrets, err := r.Secrets.Certifier(c)
		if err != nil {
			return acme.Account{}, err
		}
		key, err := decodeKey(secrets.AccountKey)
		return acme.Account{Status: acme.StatusValid, Location: c.Account, PrivateKey: key}, err
	}
	if r.accountKey == nil || r.keyFor != c.Directory {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return acme.Account{}, fmt.Errorf("create a key: %w", err)
		}
		r.accountKey, r.keyFor = key, c.Directory
	}
	return r.register(ctx, a, c, r.accountKey)
}

// register creates the account of a key, or finds it, and stores it before anything is ordered with it.
func (r *runner) register(
	ctx context.Context, a *acmeClient, c *state.Certifier, key crypto.Signer,
) (acme.Account, error) {
	secrets, err := r.Secrets.Certifier(c)
	if err != nil {
		return acme.Account{}, err
	}
	account := acme.Account{TermsOfServiceAgreed: true, PrivateKey: key, Contact: contact(c)}
	if c.KeyID != "" {
		binding := acme.EAB{KeyID: c.KeyID, MACKey: strings.TrimRight(secrets.BindingKey, "=")}
		if err := account.SetExternalAccountBinding(ctx, a.Client, binding); err != nil {
			return account, fmt.Errorf("bind the account to %s: %w", c.KeyID, err)
		}
	}
	if account, err = a.NewAccount(ctx, account); err != nil {
		return account, fmt.Errorf("create the rack's account: %w", err)
	}
	if secrets.AccountKey, err = encodeKey(key); err != nil {
		return account, err
	}
	stored := *c
	stored.Account, stored.Told = account.Location, c.Email
	if err := r.Secrets.SealCertifier(&stored, secrets); err != nil {
		return account, err
	}
	if now, ok := r.Store.View().Certifier(); !ok || !now.Changed.Equal(c.Changed) {
		return account, api.Errorf(api.CodeConflict, "the ACME CA was changed during the request")
	}
	r.put(ctx, state.PutCertifier{Certifier: stored})
	return account, ctx.Err()
}

// contact returns the e-mail address of an account, as CAs want it.
func contact(c *state.Certifier) []string {
	if c.Email == "" {
		return []string{}
	}
	return []string{"mailto:" + c.Email}
}

// tell tells the CA the new e-mail address of the rack's account.
func (r *runner) tell(ctx context.Context, v *state.View) {
	c, _ := v.Certifier() // without one, there is no address
	limited, cancel := context.WithTimeout(ctx, 2*r.patience)
	defer cancel()
	a, err := r.newClient(c)
	if err == nil {
		defer a.close()
		err = r.update(limited, a, c)
	}
	if err != nil && ctx.Err() == nil {
		r.tellNext = r.Now().Add(tellAgain)
		r.Log.Warn("the CA did not accept the new e-mail address", "address", c.Email, "err", err)
	}
}

func (r *runner) update(ctx context.Context, a *acmeClient, c *state.Certifier) error {
	account, err := r.account(ctx, a, c)
	if err != nil {
		return err
	}
	if _, err = a.UpdateAccount(ctx, acme.Account{
		Location: account.Location, PrivateKey: account.PrivateKey, Contact: contact(c),
	}); err != nil {
		return fmt.Errorf("change the rack's account: %w", err)
	}
	if now, ok := r.Store.View().Certifier(); !ok || !now.Changed.Equal(c.Changed) {
		return nil // the next step tells the newest address
	}
	stored := *c
	stored.Told = c.Email
	r.put(ctx, state.PutCertifier{Certifier: stored})
	return nil
}

func encodeKey(key crypto.Signer) (string, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", fmt.Errorf("encode a key: %w", err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), nil
}

func decodeKey(text string) (crypto.Signer, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return nil, fmt.Errorf("the key of the rack's account is not in PEM")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("decode the key of the rack's account: %w", err)
	}
	return key.(crypto.Signer), nil // every private key of x509 is one
}
