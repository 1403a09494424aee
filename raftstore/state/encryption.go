package state

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/internal/condition"
)

// SetEncryption is the command that begins to switch the encryption between nodes on or off.
type SetEncryption struct{ On bool }

// ReportWireGuard is the command that stores what a node says about its WireGuard.
type ReportWireGuard struct {
	Node      api.NodeID
	WireGuard *api.WireGuard // nil if its agent has none
}

// Type names of the commands in the log.
func (SetEncryption) Type() string   { return "set_encryption" }
func (ReportWireGuard) Type() string { return "report_wireguard" }

// IsNews reports whether the command would change the record of its node.
func (r ReportWireGuard) IsNews(v *View) bool {
	n, known := v.Node(r.Node)
	return known && !v.older().nodesHaveNoKeys() && !reflect.DeepEqual(n.WireGuard, r.WireGuard)
}

func (cmd SetEncryption) apply(c *change) *api.Error {
	if rack := c.rack; !c.older().encryptionIsOptional() && rack.Network != "" && rack.Unencrypted == cmd.On {
		rack.Unencrypted = !cmd.On
		c.saveRack(rack)
	}
	phase := c.rack.Encryption
	switch {
	case !cmd.On && phase == api.EncryptionTesting:
		c.savePhase(api.EncryptionOff)
		return nil
	case cmd.On == phase.Wanted():
		return nil
	case c.rack.Network == "":
		return api.Errorf(api.CodeConflict, "rack %s has no network between nodes, so there is nothing to encrypt: "+
			"it is a rack of one machine", c.rack.Name)
	case phase == api.EncryptionOn:
		phase = api.EncryptionOpening
	case phase == api.EncryptionStarting:
		phase = api.EncryptionStopping
	default:
		phase = api.EncryptionStarting
	}
	what := "off"
	if cmd.On {
		what = "on"
	}
	c.event("rack.encryption", "", c.rack.Name, "switching "+what)
	c.savePhase(phase)
	c.advanceEncryption()
	return nil
}

func (cmd ReportWireGuard) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	n.WireGuard = cmd.WireGuard
	c.saveNode(n)
	c.advanceEncryption()
	return nil
}

// checkEncrypts refuses a node whose agent is too old for a rack that refuses plain packets. Nobody could reach its
// processes, and it would send theirs in plain text.
func (v *View) checkEncrypts(n *api.Node) *api.Error {
	if v.rack.Encryption != api.EncryptionOn || !agentCannotEncrypt(n) {
		return nil
	}
	return api.Errorf(api.CodeConflict, "the rack encrypts traffic between nodes, and the agent of node %s is too old "+
		"for that; upgrade it, or run: slipway rack encrypt off", n.Name)
}

// checkWireGuardPort refuses a balancer or a host port on the port of WireGuard. Racks that do not encrypt leave that
// port to apps.
func (v *View) checkWireGuardPort(claims []api.PortClaim) *api.Error {
	if v.rack.Encryption == api.EncryptionOff {
		return nil
	}
	for _, c := range claims {
		if !v.takesWireGuardPort(c) {
			continue
		}
		owner := "service " + string(c.Service)
		if c.Balancer != "" {
			owner = "balancer " + c.Balancer
		}
		return api.Errorf(api.CodeConflict, "%s belongs to the rack, for WireGuard; choose another port for %s", c, owner)
	}
	return nil
}

// takesWireGuardPort reports whether a claim is for a port on which a node's WireGuard listens, or would listen.
func (v *View) takesWireGuardPort(c api.PortClaim) bool {
	if c.Protocol != api.UDP {
		return false
	}
	if v.older().encryptionIsOptional() {
		return c.Balancer != "" && c.Port == api.WireGuardPort
	}
	reported := false
	for n := range v.Nodes() {
		if n.WireGuard == nil {
			continue
		}
		if strings.HasSuffix(n.WireGuard.Addr, ":"+strconv.Itoa(c.Port)) {
			return true
		}
		reported = true
	}
	return !reported && c.Port == api.WireGuardPort
}

// awaitConnection keeps work off a node that joins an encrypted rack, because a closed port would cut its processes
// off. The leader lifts the condition when the node has reached another one. old is its previous record; nil for none.
func (c *change) awaitConnection(old, n *api.Node) {
	_, reports := n.Attributes[api.AttributeKernelWireGuard]
	isNew := old == nil || old.Subnet == ""
	if c.older().encryptionIsOptional() || c.rack.Encryption != api.EncryptionOn || !reports || !isNew {
		return
	}
	for other := range c.Nodes() {
		if other.ID != n.ID && other.Status == api.NodeReady {
			n.Conditions = append(slices.Clone(n.Conditions), api.NodeCondition{
				Part: api.NodeNetwork, Reason: condition.Connecting, Effect: api.NodeEffectUnusable, Inferred: true,
				Message: "it has no WireGuard connection to the other nodes yet", Since: c.at,
			})
			return
		}
	}
}

func (c *change) savePhase(phase api.EncryptionPhase) {
	rack := c.rack
	rack.Encryption = phase
	c.saveRack(rack)
}

// advanceEncryption enters the next phases of a switch, as far as the nodes have followed.
func (c *change) advanceEncryption() {
	switching := []api.EncryptionPhase{api.EncryptionStarting, api.EncryptionOpening, api.EncryptionStopping}
	for slices.Contains(switching, c.rack.Encryption) && c.nodesFollowed() {
		switch c.rack.Encryption {
		case api.EncryptionStarting:
			c.savePhase(api.EncryptionOn)
			c.event("rack.encryption", "", c.rack.Name, "on: all pairs of nodes have switched, and plain packets are refused")
		case api.EncryptionOpening:
			c.savePhase(api.EncryptionStopping)
		default:
			c.savePhase(api.EncryptionOff)
			c.event("rack.encryption", "", c.rack.Name, "off")
		}
	}
}

// nodesFollowed reports whether all nodes have done what the present phase asks for. Nodes that are down do not count:
// they may be gone for good, and they enter the rack's phase when they are back.
func (v *View) nodesFollowed() bool {
	phase := v.rack.Encryption
	for n := range v.Nodes() {
		w := n.WireGuard
		switch {
		case n.Status == api.NodeDown, w == nil && !phase.Wanted():
		case w == nil, w.Phase != phase, phase.Wanted() && (w.Problem != "" || v.sendsPlain(w)):
			return false
		}
	}
	return true
}

// sendsPlain reports whether a node sends plain packets to one that is not down.
func (v *View) sendsPlain(w *api.WireGuard) bool {
	for id, link := range w.Links {
		if to, known := v.Node(id); known && link.Plain && to.Status != api.NodeDown {
			return true
		}
	}
	return false
}
