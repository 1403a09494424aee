package machines

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api/machine"
	"slipway/api/pattern"
)

// facts is what a machine says about itself.
type facts struct {
	host         Host
	system, arch string // arch in the words of Go
	boot         string
	skew         time.Duration // how far its clock is ahead of ours, at least
	systemd, apt bool
	reached      netip.Addr   // its end of the SSH connection
	source       netip.Addr   // its address towards the rack, or towards the internet
	addresses    []netip.Addr // all of IPv4
	version      string       // of the installed daemon; "" for none
	dir          string       // where /var/lib/slipway leads, if it is a link
	cached       []string     // the files that earlier runs have sent
	trust        string       // the CAs of its rack, as PEM
	server, node part
}

// part is the server or the agent of a machine. It is zero if the machine has no identity in that role.
type part struct {
	machine.Name
	active   bool
	settings string // its environment file
}

// member reports whether the machine belongs to any rack.
func (f *facts) member() bool { return f.server.ID != "" || f.node.ID != "" }

// done reports whether the service runs, and no longer has the flags that bring it into a rack.
func (p *part) done() bool { return p.active && !starting.MatchString(p.settings) }

var starting = pattern.New(`(?m)^START=.*--`)

// flag returns the value of a flag of the service; "" if it has none.
func (p *part) flag(name string) string {
	if found := regexp.MustCompile(`--` + name + `[ =]+([^\s"']+)`).FindStringSubmatch(p.settings); found != nil {
		return found[1]
	}
	return ""
}

var routeSource = pattern.New(` src (\S+)`)

// parseFacts reads the answer of probeScript, which ran between two times.
func parseFacts(host Host, a answer, began, ended time.Time) facts {
	f := facts{
		host: host, system: a.text("system"), boot: a.text("boot"), version: a.text("version"), cached: a["cached"],
		systemd: a.text("systemd") != "", apt: a.text("apt") != "", trust: a.text("trust"), dir: a.text("dir"),
		arch:   cmp.Or(map[string]string{"x86_64": "amd64", "aarch64": "arm64"}[a.text("arch")], a.text("arch")),
		server: parsePart(a, machine.RoleServer), node: parsePart(a, machine.RoleAgent),
	}
	if seconds, err := strconv.ParseInt(a.text("time"), 10, 64); err == nil {
		if its := time.Unix(seconds, 0); its.After(ended) {
			f.skew = its.Sub(ended)
		} else if its.Before(began) {
			f.skew = its.Sub(began)
		}
	}
	// An address that does not parse stays invalid, which means unknown.
	if ends := strings.Fields(a.text("connection")); len(ends) == 4 {
		f.reached, _ = netip.ParseAddr(ends[2])
	}
	if found := routeSource.FindStringSubmatch(a.text("route")); found != nil {
		f.source, _ = netip.ParseAddr(found[1])
	}
	for _, text := range a["address"] {
		if addr, err := netip.ParseAddr(text); err == nil {
			f.addresses = append(f.addresses, addr)
		}
	}
	return f
}

func parsePart(a answer, role string) part {
	p := part{active: slices.Contains(a["active"], role), settings: a.text(role + "-settings")}
	if chain := certificates(a.text(role)); len(chain) > 0 {
		if cert, err := x509.ParseCertificate(chain[0]); err == nil {
			p.Name, _ = machine.NameOf(cert) // stays zero if it names no machine
		}
	}
	return p
}

// certificates returns the blocks of a PEM text.
func certificates(text string) (all [][]byte) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block.Bytes)
	}
	return all
}

// sameRack reports whether two lists of CAs have one in common.
func sameRack(a, b string) bool {
	return slices.ContainsFunc(certificates(a), func(x []byte) bool {
		return slices.ContainsFunc(certificates(b), func(y []byte) bool { return bytes.Equal(x, y) })
	})
}
