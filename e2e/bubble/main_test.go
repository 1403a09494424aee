package bubble

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"

	"slipway/cmd/slipwayd/upload"
)

func TestMain(m *testing.M) {
	upload.Child() // reads the Compose files of commits
	disableDNS()
	os.Exit(m.Run())
}

// disableDNS keeps libraries from asking the machine's name server about the hosts that tests make up.
func disableDNS() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("these tests have no name server")
	}}
	// The first lookup creates channels in package net. If a bubble created them, no other bubble could use them.
	_, _ = net.LookupHost("nowhere.test")
}
