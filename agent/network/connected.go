package network

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"slipway/api"
)

// CheckConnected returns an error unless the node that keeps its state in a directory is connected to its rack's
// encrypted network, or needs no connection. It is for programs other than the agent.
func CheckConnected(stateDir string) error {
	var m membership
	doc, err := os.ReadFile(filepath.Join(stateDir, membershipFile))
	if err == nil {
		err = json.Unmarshal(doc, &m)
	}
	if err != nil {
		return fmt.Errorf("its agent has not received the list of nodes; see journalctl -u slipway-agent: %w", err)
	}
	return m.Encryption.checkConnected()
}

// checkConnected returns an error if other nodes are up, and the node's last report shows no session with any of them.
func (e Encryption) checkConnected() error {
	own, alone := e.Nodes[e.Self].WireGuard, true
	for id, other := range e.Nodes {
		if id == e.Self || other.Down || other.Silent {
			continue
		}
		alone = false
		if own.Reaches(id) {
			return nil
		}
	}
	switch {
	case alone || e.Phase != api.EncryptionOn:
		return nil
	case own.Problem != "":
		return fmt.Errorf("WireGuard does not work here: %s", own.Problem)
	}
	return fmt.Errorf("no other node answers over WireGuard; open UDP port %d between the nodes, including in your "+
		"provider's firewall", api.WireGuardPort)
}
