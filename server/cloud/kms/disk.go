package kms

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/keyring"
)

// None as Disk.Key decrypts a keyring that a key of KMS has encrypted.
const None = "none"

// retryFirst and retryMax are the first and the longest wait after KMS did not open the keyring. Each wait is twice as
// long as the one before.
const (
	retryFirst = time.Second
	retryMax   = time.Minute
)

// watchEvery is how often a server that runs asks whether its keyring would still open. AWS deletes no key sooner than
// a week after somebody has asked for it.
const watchEvery = 12 * time.Hour

// Disk is where a server has its keyring.
type Disk struct {
	Dir string // the data directory
	// Key encrypts the keyring: an ARN, an alias, or None. "" leaves the keyring as it is.
	Key    string
	Client *http.Client // makes the calls; nil uses one of the SDK
	Log    *slog.Logger
}

func (d Disk) wrapper() *Wrapper {
	w := &Wrapper{Key: d.Key, Client: d.Client}
	if d.Key == None {
		w.Key = ""
	}
	return w
}

func (d Disk) place(rack string) keyring.Place {
	p := keyring.Place{Dir: d.Dir, Rack: rack, Wrapper: d.wrapper(), Form: keyring.Wrapped}
	switch d.Key {
	case "":
		p.Form = keyring.Same
	case None:
		p.Form = keyring.Plain
	}
	return p
}

// Check returns an error if the key is none. It asks nobody.
func (d Disk) Check(ctx context.Context) error { return d.wrapper().Check(ctx) }

// Open opens the keyring of a server that has one. It waits for KMS if that does not answer.
func (d Disk) Open(ctx context.Context, rack string) (*keyring.Keyring, error) {
	if err := d.Check(ctx); err != nil {
		return nil, err
	}
	return d.await(ctx, func() (*keyring.Keyring, error) { return d.place(rack).Open(ctx) }, api.CodeUnavailable)
}

// Rack returns the ID of a new rack: a new one, or that for which an interrupted attempt has encrypted a keyring.
func (d Disk) Rack(fresh string) string { return cmp.Or(keyring.Bound(d.Dir), fresh) }

// Create creates the keyring of a new rack, and waits as Open does.
func (d Disk) Create(ctx context.Context, rack string) (*keyring.Keyring, error) {
	if err := d.Check(ctx); err != nil {
		return nil, err
	}
	return d.await(ctx, func() (*keyring.Keyring, error) { return d.place(rack).Create(ctx) }, api.CodeUnavailable)
}

// Watch logs an error whenever the keyring would not open any more, until ctx ends. A server has its keys in memory, so
// it would notice only at its next start that somebody gives up the key of KMS.
func (d Disk) Watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(watchEvery):
		}
		err := d.place(keyring.Bound(d.Dir)).Check(ctx)
		if err != nil && api.CodeOf(err) != api.CodeUnavailable {
			d.Log.Error("this server could not open its keyring again if it were restarted", "err", err)
		}
	}
}

// Import stores the keyring that a rack gives to its new member, in the place of one from an interrupted attempt. The
// rack counts on this server from now on, so it also waits for what somebody has to correct at AWS.
func (d Disk) Import(ctx context.Context, rack string, doc []byte) (*keyring.Keyring, error) {
	_ = os.Remove(filepath.Join(d.Dir, keyring.File)) // keyring.Place says if there is one after all
	return d.await(ctx, func() (*keyring.Keyring, error) { return d.place(rack).Import(ctx, doc) },
		api.CodeUnavailable, api.CodeDenied)
}

// Restored returns a function for raftstore.RestoreConfig that encrypts the keyring in a backup.
func (d Disk) Restored(ctx context.Context) func(rack, path string, b []byte) ([]byte, error) {
	return func(rack, path string, b []byte) ([]byte, error) {
		if path != keyring.File {
			return b, nil
		}
		if err := d.Check(ctx); err != nil {
			return nil, err
		}
		return d.place(rack).Encode(ctx, b)
	}
}

// await tries something until it succeeds, or fails with another code than those for which it waits.
func (d Disk) await(
	ctx context.Context, try func() (*keyring.Keyring, error), codes ...api.Code,
) (*keyring.Keyring, error) {
	for wait := retryFirst; ; wait = min(2*wait, retryMax) {
		keys, err := try()
		if err == nil || !slices.Contains(codes, api.CodeOf(err)) {
			return keys, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		d.Log.Warn("keyring not open yet", "err", err, "retry_in", wait.String())
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(wait):
		}
	}
}
