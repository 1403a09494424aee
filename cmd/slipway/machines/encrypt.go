package machines

import (
	"context"
	"strings"

	"slipway/api"
)

// encrypt switches encryption on, and waits until the nodes refuse plain packets. Those that join later never send any.
func (o *Operator) encrypt(ctx context.Context) error {
	return o.step("Encrypting traffic between nodes", func() error {
		if _, err := o.rack.SetEncryption(ctx, true); err != nil {
			return err
		}
		return o.awaitEncryption(ctx)
	})
}

// chooseEncryption sets the encryption of a rack that is being installed. A rack that was just created from the package
// of the previous release does not encrypt by itself.
func (o *Operator) chooseEncryption(ctx context.Context, flag string, created bool) error {
	if flag != "off" && !created {
		return nil
	}
	if e, err := o.rack.Encryption(ctx); err != nil || e.On == (flag != "off") {
		return err
	}
	_, err := o.rack.SetEncryption(ctx, flag != "off")
	return err
}

// checkEncryption waits until all nodes of an encrypted rack reach each other.
func (o *Operator) checkEncryption(ctx context.Context) error {
	if e, err := o.rack.Encryption(ctx); err != nil || !e.On {
		return err
	}
	return o.step("Checking the encrypted network", func() error { return o.awaitEncryption(ctx) })
}

func (o *Operator) awaitEncryption(ctx context.Context) error {
	err := o.await(ctx, func(ctx context.Context) (string, error) {
		e, err := o.rack.Encryption(ctx)
		if err == nil && !e.On {
			err = api.Errorf(api.CodeConflict, "somebody has switched the encryption off; see: slipway events")
		}
		return strings.Join(e.Wait, "; "), err
	})
	return late(err, "the encrypted network is not whole", "fix that, and run the command again")
}
