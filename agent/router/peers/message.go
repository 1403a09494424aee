package peers

import (
	"encoding/binary"
	"hash/crc32"
	"net/netip"

	"slipway/api"
)

// Port is the UDP port at which routers ask each other. They use the gateway addresses, so these packets travel like
// those of processes and need no open port on the machines.
const Port = 7419

// message is one router's question, or another's answer. On the wire it is a byte for the format, a byte of flags and
// the version, followed by the last byte of the address and the fingerprint for each holder.
type message struct {
	answer bool
	// healthy means that the sender passes its health check, and current that its table is the servers' newest.
	healthy, current bool
	version          uint64 // of the sender's route table
	// holders is sent only to a router with an older table; nil otherwise.
	holders holders
}

// holders has the fingerprint of the process at each address that is in use on a node.
type holders map[netip.Addr]uint32

func fingerprint(id api.ProcessID) uint32 { return crc32.ChecksumIEEE([]byte(id)) }

const format, headBytes, holderBytes = 1, 10, 5

const (
	flagAnswer = 1 << iota
	flagHealthy
	flagCurrent
	flagHolders
)

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

func (m message) encode() []byte {
	flags := flagIf(m.answer, flagAnswer) | flagIf(m.healthy, flagHealthy) | flagIf(m.current, flagCurrent) |
		flagIf(m.holders != nil, flagHolders)
	b := binary.BigEndian.AppendUint64([]byte{format, flags}, m.version)
	for addr, process := range m.holders {
		b = binary.BigEndian.AppendUint32(append(b, addr.As16()[15]), process)
	}
	return b
}

// decode reads a message from the router at an address.
func decode(b []byte, from netip.Addr) (m message, ok bool) {
	if len(b) < headBytes || b[0] != format || (len(b)-headBytes)%holderBytes != 0 || !from.Is4() {
		return m, false
	}
	m = message{answer: b[1]&flagAnswer != 0, healthy: b[1]&flagHealthy != 0, current: b[1]&flagCurrent != 0,
		version: binary.BigEndian.Uint64(b[2:])}
	if b[1]&flagHolders == 0 {
		return m, true
	}
	m.holders = holders{}
	addr := from.As4()
	for b = b[headBytes:]; len(b) > 0; b = b[holderBytes:] {
		addr[3] = b[0]
		m.holders[netip.AddrFrom4(addr)] = binary.BigEndian.Uint32(b[1:])
	}
	return m, true
}

// Types of ICMP messages (RFC 792).
const icmpEchoReply, icmpUnreachable, icmpEcho, icmpTimeExceeded = 0, 3, 8, 11

// echoRequest has a fixed identifier and sequence number, and thus a fixed checksum.
var echoRequest = []byte{icmpEcho, 0, 0x84, 0x93, 0x73, 0x6c, 0, 0}

// decodeICMP returns the address to which the packet was sent that an ICMP message answers.
func decodeICMP(b []byte, from netip.Addr) (probed netip.Addr, ok bool) {
	const head, quotedDestination = 8, 8 + 16
	switch {
	case len(b) >= head && b[0] == icmpEchoReply:
		return from, true
	case len(b) >= quotedDestination+4 && b[0] == icmpTimeExceeded:
		return netip.AddrFrom4([4]byte(b[quotedDestination:])), true
	}
	return probed, false
}

// isRefusal reports whether an ICMP message says that nothing listens on the routers' port.
func isRefusal(b []byte) bool {
	const codePort, quotedPort = 3, 8 + 20 + 2 // a question has no IP options
	return len(b) >= quotedPort+2 && b[0] == icmpUnreachable && b[1] == codePort &&
		binary.BigEndian.Uint16(b[quotedPort:]) == Port
}
