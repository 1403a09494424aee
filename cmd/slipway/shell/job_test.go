package shell

import (
	"context"
	"errors"
	"testing"
	"time"

	"slipway/api/client"
	"slipway/e2e/virtual"
)

// In a deployment of hours, the token of 15 minutes never runs out, even if most renewals fail.
func TestAJobKeepsItsLogin(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour+time.Second)
		defer cancel()
		tries, last := 0, time.Now()
		err := keepRenewing(ctx, func(context.Context) (client.Login, error) {
			if time.Since(last) >= 15*time.Minute {
				t.Errorf("no renewal for %s", time.Since(last))
			}
			if tries++; tries%7 != 0 {
				return client.Login{}, errors.New("away")
			}
			last = time.Now()
			return client.Login{}, nil
		})
		if tries != 90 || err == nil {
			t.Errorf("%d tries, and the last one says %v", tries, err)
		}
	})
}
