package kms

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
)

// TestWaitingForKMS: a server waits for a KMS that does not answer. It ends if somebody has to do something, except
// while it joins: the rack counts on it already.
func TestWaitingForKMS(t *testing.T) {
	awsfake.SetEnvironment(t.Setenv)
	for _, c := range []struct {
		fault awsfake.Fault
		opens bool
	}{{awsfake.Throttle, true}, {awsfake.Lost, true}, {awsfake.Denied, false}} {
		cloud, dir, joining := awsfake.New(time.Now), t.TempDir(), t.TempDir()
		var lines bytes.Buffer
		disk := Disk{Dir: dir, Key: cloud.CreateKey(""), Client: cloud.Client(), Log: slog.New(slog.NewTextHandler(&lines, nil))}
		keys, err := disk.Create(t.Context(), "r1")
		if err != nil {
			t.Fatal(err)
		}
		doc, err := keys.Export()
		if err != nil {
			t.Fatal(err)
		}
		virtual.Test(t, func(t *testing.T) {
			fails := func() {
				until := time.Now().Add(10 * time.Minute)
				cloud.SetFault(func(string) awsfake.Fault {
					if time.Now().Before(until) {
						return c.fault
					}
					return awsfake.None
				})
			}
			fails()
			_, err := disk.Open(t.Context(), "r1")
			if c.opens && err != nil || !c.opens && api.CodeOf(err) != api.CodeDenied {
				t.Errorf("%s: a server that has a keyring: %v", c.fault, err)
			}
			fails()
			next := disk
			next.Dir = joining
			if _, err := next.Import(t.Context(), "r1", doc); err != nil {
				t.Errorf("%s: a server that joins: %v", c.fault, err)
			}
		})
		if n := strings.Count(lines.String(), "keyring not open yet"); n < 10 || n > 40 {
			t.Errorf("%s: %d attempts in ten or twenty minutes:\n%s", c.fault, n, &lines)
		}
	}
}

// TestWatch: a server that runs says that its key is about to be deleted, but not that KMS is away for a moment. It asks
// nobody about a plain keyring.
func TestWatch(t *testing.T) {
	awsfake.SetEnvironment(t.Setenv)
	for _, c := range []struct {
		key   bool
		state awsfake.KeyState
		fault awsfake.Fault
		says  int
	}{
		{true, awsfake.PendingDeletion, awsfake.None, 2}, {true, awsfake.Enabled, awsfake.Lost, 0},
		{true, awsfake.Enabled, awsfake.None, 0}, {false, awsfake.PendingDeletion, awsfake.None, 0},
	} {
		cloud := awsfake.New(time.Now)
		arn := cloud.CreateKey("")
		var lines bytes.Buffer
		disk := Disk{Dir: t.TempDir(), Client: cloud.Client(), Log: slog.New(slog.NewTextHandler(&lines, nil))}
		if c.key {
			disk.Key = arn
		}
		if _, err := disk.Create(t.Context(), "r1"); err != nil {
			t.Fatal(err)
		}
		cloud.ChangeKey(arn, func(k *awsfake.Key) { k.State = c.state })
		cloud.SetFault(func(string) awsfake.Fault { return c.fault })
		virtual.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 25*time.Hour)
			defer cancel()
			disk.Watch(ctx)
		})
		if n := strings.Count(lines.String(), "pending deletion"); n != c.says || n == 0 && lines.Len() > 0 {
			t.Errorf("%+v: it says\n%s", c, &lines)
		}
		if !c.key && len(cloud.Calls()) > 0 {
			t.Errorf("a server with a plain keyring asks AWS: %v", cloud.Calls())
		}
	}
}
