package state

import (
	"slipway/api"
	"slipway/raftstore/state/table"
)

// DefaultEncryption is the command that takes a rack whose admin has made no choice one step toward encryption, or back
// from the test if the rack no longer qualifies for it.
type DefaultEncryption struct{}

// Type is the name of the command in the log.
func (DefaultEncryption) Type() string { return "default_encryption" }

// IsNews reports whether the command would change the rack's phase.
func (DefaultEncryption) IsNews(v *View) bool {
	return v.EncryptionUndecided() && v.defaultPhase() != v.rack.Encryption
}

func (cmd DefaultEncryption) apply(c *change) *api.Error {
	if !cmd.IsNews(&c.View) {
		return nil
	}
	phase := c.defaultPhase()
	c.savePhase(phase)
	if phase.Wanted() && table.Len(c.nodes) > 0 {
		c.event("rack.encryption", "", c.rack.Name, "switching on, which is the default")
	}
	c.advanceEncryption()
	return nil
}

// EncryptionUndecided reports whether the rack does not encrypt, although no admin has asked for that.
func (v *View) EncryptionUndecided() bool {
	plain := v.rack.Encryption == api.EncryptionOff || v.rack.Encryption == api.EncryptionTesting
	return plain && !v.rack.Unencrypted && v.rack.Network != "" && !v.older().encryptionIsOptional()
}

// defaultPhase returns the phase that an undecided rack belongs in. A single node has no traffic that could suffer, so
// it needs no test. Several nodes switch only if their kernels encrypt, and each of them has reached all others.
func (v *View) defaultPhase() api.EncryptionPhase {
	alone := table.Len(v.nodes) <= 1
	for n := range v.Nodes() {
		if kernel := n.Attributes[api.AttributeKernelWireGuard]; kernel == "" || kernel != "true" && !alone {
			return api.EncryptionOff
		}
	}
	if app, _ := v.WireGuardPortUser(); app != "" {
		return api.EncryptionOff
	}
	switch {
	case alone:
		return api.EncryptionOn
	case v.rack.Encryption == api.EncryptionTesting && v.allPairsConnect():
		return api.EncryptionStarting
	}
	return api.EncryptionTesting
}

// allPairsConnect reports whether the test has passed. A node that is away could come back behind a closed port, so the
// rack waits for it.
func (v *View) allPairsConnect() bool {
	for n := range v.Nodes() {
		w := n.WireGuard
		if n.Status != api.NodeReady || w == nil || w.Phase != api.EncryptionTesting || w.Problem != "" || !w.Kernel {
			return false
		}
		for _, link := range w.Links {
			if link.Unreached {
				return false
			}
		}
	}
	return true
}

// WireGuardPortUser returns an app that uses the port of WireGuard, with its claim; "" if there is none.
func (v *View) WireGuardPortUser() (api.AppName, api.PortClaim) {
	for a := range v.Apps() {
		for _, id := range []api.ReleaseID{a.Release, v.TargetRelease(a)} {
			r, ok := v.Release(id)
			if !ok {
				continue
			}
			for _, claim := range api.PortClaims(r.Services) {
				if v.takesWireGuardPort(claim) {
					return a.Name, claim
				}
			}
		}
	}
	return "", api.PortClaim{}
}

// recallUnencrypted records the choice of an admin who has switched the encryption off under an earlier format. Only
// the events remember that, and only an admin could cause them.
func (c *change) recallUnencrypted() {
	rack := c.rack
	if !rack.Encryption.Wanted() && c.hasSwitched() {
		rack.Unencrypted = true
		c.saveRack(rack)
	}
}

func (v *View) hasSwitched() bool {
	return v.rack.Encryption != api.EncryptionOff || v.LastEvent("rack.encryption", v.rack.Name) != nil
}

// ForgetsUnencrypted reports whether a request to switch the encryption off would leave no trace, so that the rack
// would switch it on when its upgrade is finished.
func (v *View) ForgetsUnencrypted() bool {
	return v.older().encryptionIsOptional() && v.rack.Network != "" && !v.hasSwitched()
}
