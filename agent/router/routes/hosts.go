package routes

import (
	"net/netip"
	"strings"
)

// NormalHost returns the name in a Host header or SNI, in lower case, without port and trailing dot. It returns false
// if that is neither a name nor an address.
func NormalHost(host string) (string, bool) {
	if strings.HasPrefix(host, "[") { // an IPv6 address: valid, but never has a route
		end := strings.IndexByte(host, ']')
		if end < 0 || (end+1 < len(host) && host[end+1] != ':') {
			return "", false
		}
		addr, err := netip.ParseAddr(host[1:end])
		return host[:end+1], err == nil && addr.Zone() == "" && digits(host[min(end+2, len(host)):])
	}
	upper := false
	end := len(host)
	for i := 0; i < len(host); i++ {
		switch b := host[i]; {
		case 'a' <= b && b <= 'z', '0' <= b && b <= '9', b == '-', b == '.', b == '_':
		case 'A' <= b && b <= 'Z':
			upper = true
		case b == ':':
			if !digits(host[i+1:]) {
				return "", false
			}
			end = i
		default:
			return "", false
		}
		if end != len(host) {
			break
		}
	}
	host = strings.TrimSuffix(host[:end], ".")
	if upper {
		host = strings.ToLower(host)
	}
	bad := host == "" || len(host) > 253 || host[0] == '.' || host[len(host)-1] == '.'
	return host, !bad
}

// digits reports whether s can be the port of a host: at most five digits.
func digits(s string) bool {
	for i := 0; i < len(s); i++ {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return len(s) <= 5
}
