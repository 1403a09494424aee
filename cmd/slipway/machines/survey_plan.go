package machines

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// Plan is what an installation will change.
type Plan struct {
	Machines []Planned `json:"machines"`
	// Encrypted means that nodes send each other their packets through WireGuard.
	Encrypted bool `json:"encrypted"`
}

// Planned is what one machine becomes.
type Planned struct {
	Host   Host   `json:"host"`
	Addr   string `json:"addr"` // in the rack
	Public bool   `json:"public"`
	Server bool   `json:"server"`
	// ClientAddr is a second address for the API of a server; "" for none.
	ClientAddr string `json:"client_addr,omitempty"`
	// API is the address at which this computer reaches the server; "" if it does not, or if that was not tried.
	API string `json:"api,omitempty"`
	// Package is the file that it gets; "" if it has one. The lists say what apt does for that.
	Package  string   `json:"package,omitempty"`
	Adds     []string `json:"adds,omitempty"`
	Upgrades []string `json:"upgrades,omitempty"`
	Removes  []string `json:"removes,omitempty"`
	// Dir is the directory of its data.
	Dir string `json:"dir"`
}

// String returns the plan for people.
func (p Plan) String() string {
	lines := []string{"The plan:"}
	for _, m := range p.Machines {
		lines = append(lines, m.lines()...)
	}
	lines = append(lines, "Slipway will listen on these ports. It does not change your firewall:", "  80, 443/tcp     apps, open to everybody")
	if slices.ContainsFunc(p.Machines, func(m Planned) bool { return m.Server }) {
		exposed := slices.ContainsFunc(p.Machines, func(m Planned) bool {
			return m.Server &&
				(m.Public || m.ClientAddr != "")
		})
		lines = append(lines, "  7420, 7421/tcp  the API and the console, open to "+audience(exposed)+"; they need a token",
			"  7422, 7424      Raft and gossip; they answer only the rack's servers")
	}
	if p.Encrypted {
		return strings.Join(append(lines, "  7425/udp        WireGuard; it answers only the rack's nodes"), "\n")
	}
	exposed := slices.ContainsFunc(p.Machines, func(m Planned) bool { return m.Public })
	return strings.Join(append(lines, "  4789/udp        unencrypted traffic between processes, open to "+audience(exposed)), "\n")
}

func audience(exposed bool) string {
	if exposed {
		return "everybody"
	}
	return "the machines' private network"
}

func (m Planned) lines() []string {
	role := "a node"
	if m.Server {
		role = "a server and a node"
	}
	lines := []string{fmt.Sprintf("  %s becomes %s at %s, with its data in %s", m.Host, role, m.Addr, m.Dir)}
	add := func(text, value string) {
		if value != "" {
			lines = append(lines, "    "+text+" "+value)
		}
	}
	add("its API also listens at", m.ClientAddr)
	add("this computer reaches it at", m.API)
	add("it gets", m.Package)
	add("apt adds", strings.Join(m.Adds, " "))
	add("apt upgrades", strings.Join(m.Upgrades, " "))
	add("apt would remove", strings.Join(m.Removes, " "))
	return lines
}

// checkAPI is the name under which the user can accept that this computer gets no answer from a new server.
const checkAPI = "api"

// check returns why the plan must not be carried out. first says that it creates the rack, so this computer has to log
// in.
func (p Plan) check(first bool, accepted []string) (err error) {
	for _, m := range p.Machines {
		if len(m.Removes) > 0 {
			err = errors.Join(err, api.Errorf(api.CodeConflict, "%s: apt would remove %s; nothing was changed: upgrade or "+
				"remove that yourself, and run the command again", m.Host, strings.Join(m.Removes, " ")))
		}
	}
	if m := p.Machines[0]; first && m.API == "" && !slices.Contains(accepted, checkAPI) {
		err = errors.Join(err, api.Errorf(api.CodeConflict, "%s: this computer gets no answer from its port %s, and could not "+
			"log in; nothing was changed: open that port to this computer, or name a tunnel with --api HOST:PORT. If it "+
			"will work all the same, add: --accept %s", m.Host, apiPort, checkAPI))
	}
	return err
}
