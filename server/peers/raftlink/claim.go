package raftlink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"

	"slipway/api"
	"slipway/raftstore/failover"
)

// claimGreeting starts a connection that asks whether a server agrees with a claim; the epoch follows. The claim is
// one line of JSON, and so is the answer.
const claimGreeting = "slipway-claim/1 "

var _ failover.Probe = (*Link)(nil)

// SetClaimHandler sets the function that answers claims.
func (k *Link) SetClaimHandler(agrees func(failover.Claim) bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.claimHandler = agrees
}

// CheckAddr tries to connect to an address, and reports the result.
func (k *Link) CheckAddr(ctx context.Context, addr string) failover.AddrStatus {
	conn, err := k.connect(ctx, "tcp", addr)
	switch {
	case err == nil:
		conn.Close()
		return failover.AddrListening
	case errors.Is(err, syscall.ECONNREFUSED):
		return failover.AddrRefused
	}
	return failover.AddrSilent
}

// Ask asks the server at an address whether it agrees with a claim.
func (k *Link) Ask(ctx context.Context, addr string, c failover.Claim) (bool, error) {
	g, err := k.dial(ctx, addr, claimGreeting)
	if err != nil {
		return false, err
	}
	defer g.Close()
	if err := json.NewEncoder(g.Conn).Encode(c); err != nil {
		return false, fmt.Errorf("ask the server at %s: %w", addr, err)
	}
	line, err := g.line()
	if err != nil {
		return false, fmt.Errorf("ask the server at %s: %w", addr, err)
	}
	return line == "true", nil
}

// answer answers one claim.
func (k *Link) answer(g *bufferedConn) error {
	line, err := g.line()
	if err != nil {
		return err
	}
	var c failover.Claim
	if err := json.Unmarshal([]byte(line), &c); err != nil {
		return api.Errorf(api.CodeInvalid, "the claim is not valid: %w", err)
	}
	k.mu.Lock()
	agrees := k.claimHandler
	k.mu.Unlock()
	_, err = fmt.Fprintln(g.Conn, agrees != nil && agrees(c))
	return err
}
