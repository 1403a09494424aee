package pb

import (
	"encoding/binary"
	"math"
	"net/netip"
	"slices"

	"slipway/api"
)

// PackEndpoints encodes IPv4 addresses and ports, in ascending order. Each endpoint is a varint: the difference
// between its address and the previous one, times two, plus one if the port differs from the previous one. A different
// port follows in network byte order. The first endpoint is relative to 0.0.0.0:0, and a port is 0 if none is known.
//
// The format is compact because many nodes receive many endpoints. With a copy on every fifth node, an endpoint takes
// two bytes. That is a third of its plain binary size, and a tenth of its size as text.
func PackEndpoints(list []netip.AddrPort) []byte {
	if len(list) == 0 {
		return nil
	}
	if !slices.IsSortedFunc(list, netip.AddrPort.Compare) {
		list = slices.SortedFunc(slices.Values(list), netip.AddrPort.Compare)
	}
	out := make([]byte, 0, 2*len(list)+8)
	var addr uint32
	var port uint16
	for _, e := range list {
		ip := e.Addr().As4()
		at := binary.BigEndian.Uint32(ip[:])
		head := uint64(at-addr) << 1
		addr = at
		if e.Port() == port {
			out = binary.AppendUvarint(out, head)
			continue
		}
		port = e.Port()
		out = binary.BigEndian.AppendUint16(binary.AppendUvarint(out, head|1), port)
	}
	return out
}

// UnpackEndpoints decodes the output of PackEndpoints. Errors have the code invalid.
func UnpackEndpoints(b []byte) ([]netip.AddrPort, error) {
	out := make([]netip.AddrPort, 0, len(b)/2)
	var addr uint64
	var port uint16
	for len(b) > 0 {
		head, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, api.Errorf(api.CodeInvalid, "endpoint %d of a list is cut off", len(out)+1)
		}
		b = b[n:]
		if addr += head >> 1; head>>1 > math.MaxUint32 || addr > math.MaxUint32 {
			return nil, api.Errorf(api.CodeInvalid, "endpoint %d of a list has no IPv4 address", len(out)+1)
		}
		if head&1 != 0 {
			if len(b) < 2 {
				return nil, api.Errorf(api.CodeInvalid, "endpoint %d of a list is cut off", len(out)+1)
			}
			port, b = binary.BigEndian.Uint16(b), b[2:]
		}
		var ip [4]byte
		binary.BigEndian.PutUint32(ip[:], uint32(addr))
		out = append(out, netip.AddrPortFrom(netip.AddrFrom4(ip), port))
	}
	return out, nil
}
