package network

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"slipway/api"
	"slipway/internal/durable"
)

// The files in Config.StateDir, which have what the network needs after a reboot.
const claimsFile, membershipFile = "addresses.json", "peers.json"

// membership is the node's place in the rack. It is one file, so that no crash leaves peers without their encryption.
type membership struct {
	Rack       string       `json:"rack"`
	Subnet     netip.Prefix `json:"subnet"`
	Peers      []Peer       `json:"peers"`
	Encryption Encryption   `json:"encryption"`
}

// remember writes a file in the background. Nobody may change the value afterwards.
func (n *Network) remember(file string, value any) {
	if n.cfg.StateDir == "" {
		return
	}
	n.disk.Go(file, func() error {
		doc, err := json.Marshal(value)
		if err == nil {
			err = durable.WriteFile(filepath.Join(n.cfg.StateDir, file), doc)
		}
		if err != nil {
			n.unsaved.Store(true)
			n.cfg.Log.Warn("state of the network not saved for a reboot", "err", err)
		}
		return nil
	})
}

// rememberAgain repeats the writes if one of them has failed.
func (n *Network) rememberAgain() {
	if n.unsaved.Swap(false) {
		n.membership = membership{}
		n.saveMembership()
		n.saveClaims()
	}
}

// recall reads a file that remember wrote, and reports whether there was a valid one.
func (n *Network) recall(file string, into any) bool {
	if n.cfg.StateDir == "" {
		return false
	}
	doc, err := os.ReadFile(filepath.Join(n.cfg.StateDir, file))
	if err == nil {
		err = json.Unmarshal(doc, into)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.cfg.Log.Warn("saved state of the network not read", "file", file, "err", err)
	}
	return err == nil
}

func (n *Network) saveMembership() {
	now := membership{Rack: n.cfg.Rack, Subnet: n.cfg.Subnet, Peers: n.peers, Encryption: n.tunnel.Encryption}
	if !reflect.DeepEqual(now, n.membership) {
		n.membership = now
		n.remember(membershipFile, now)
	}
}

// restoreMembership brings back the files about the peers that a reboot has removed.
func (n *Network) restoreMembership() error {
	var m membership
	if _, err := os.Stat(n.peersFile()); err == nil || !n.recall(membershipFile, &m) {
		return nil
	}
	if m.Rack != n.cfg.Rack || m.Subnet != n.cfg.Subnet || len(m.Peers) == 0 {
		return nil
	}
	if m.Encryption.Phase != api.EncryptionOff {
		if err := writeJSON(n.encryptionFile(), m.Encryption); err != nil {
			return err
		}
	}
	return writeJSON(n.peersFile(), m.Peers)
}

func (n *Network) saveClaims() { n.remember(claimsFile, maps.Clone(n.claims)) }

func (n *Network) loadClaims() {
	if !n.recall(claimsFile, &n.claims) || n.claims == nil {
		n.claims = claims{}
	}
	maps.DeleteFunc(n.claims, func(addr netip.Addr, _ claim) bool { return !n.cfg.Subnet.Contains(addr) })
}

// Claim records the address of a service's process that an earlier agent has started, which may have kept no claims.
func (n *Network) Claim(id api.ProcessID, service api.ServiceKey, addr netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cfg.Subnet.Contains(addr) {
		n.grant(applicant{id, service}, addr)
	}
}

func (n *Network) grant(who applicant, addr netip.Addr) {
	if n.claims.grant(who, addr) {
		n.saveClaims()
	}
}

// release frees the addresses of the processes that have ended. They still belong to their services.
func (n *Network) release(ended func(api.ProcessID) bool) {
	if n.claims.release(ended, time.Now()) {
		n.saveClaims()
	}
}
