package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
	"slipway/internal/durable"
)

// portsFile, in the data directory, has the ports that dev chose instead of its defaults, by flag. They stay the same
// at the next start, and so do the apps' URLs.
const portsFile = "ports.json"

// portsTried is how many ports after a taken one dev tries.
const portsTried = 100

// devPort is a port on which dev listens.
type devPort struct {
	flag, use string
	router    bool // the flag has only the port, and not the host
	host      string
	port      int
	fixed     bool // the user chose it, or the rack's own router is listening on it
}

// choosePorts changes the flags whose default ports are taken, and says so.
func choosePorts(cmd *cobra.Command, p paths) error {
	moved, err := readPorts(p.data(portsFile))
	if err != nil {
		return err
	}
	routerRuns, err := (&daemon.Daemon{Name: "router", PIDFile: p.run("router.pid")}).Runs()
	if err != nil {
		return err
	}
	wanted := wantedPorts(cmd, moved, routerRuns)
	chosen, err := freePorts(wanted, portTaken)
	if err != nil {
		return err
	}
	for i, c := range chosen {
		if c.port != wanted[i].port {
			fmt.Fprintf(cmd.OutOrStdout(), "Port %d is in use, so the rack uses port %d for %s.\n", wanted[i].port, c.port, c.use)
			moved[c.flag] = c.port
		}
		if !cmd.Flags().Changed(c.flag) {
			err = errors.Join(err, cmd.Flags().Set(c.flag, c.value()))
		}
	}
	if err != nil || slices.Equal(chosen, wanted) {
		return err
	}
	text, _ := json.Marshal(moved) // it has only names and numbers
	return durable.WriteFile(p.data(portsFile), text)
}

func readPorts(file string) (map[string]int, error) {
	var moved map[string]int
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &moved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w; delete the file to use the default ports", file, err)
	}
	if moved == nil {
		moved = map[string]int{}
	}
	return moved, nil
}

// wantedPorts returns the ports of the command line, or else those of the last start, or else the defaults.
func wantedPorts(cmd *cobra.Command, moved map[string]int, routerRuns bool) []devPort {
	ports := []devPort{
		{flag: "http", use: "HTTP", router: true},
		{flag: "https", use: "HTTPS", router: true},
		{flag: "addr", use: "its API"},
		{flag: "registry-addr", use: "its registry"},
		{flag: "raft-addr", use: "Raft"},
		{flag: "metrics-addr", use: "the node's metrics"},
	}
	for i := range ports {
		p := &ports[i]
		flag := cmd.Flag(p.flag)
		addr := flag.Value.String()
		if p.router {
			addr = net.JoinHostPort(cmd.Flag("router-host").Value.String(), addr)
		}
		host, port, _ := net.SplitHostPort(addr) // the part that listens reports an invalid address
		p.host = host
		p.port, _ = strconv.Atoi(port)
		p.fixed = flag.Changed || p.router && routerRuns
		if !flag.Changed {
			p.port = cmp.Or(moved[p.flag], p.port)
		}
	}
	return ports
}

// value returns the port as its flag takes it.
func (p devPort) value() string {
	if p.router {
		return strconv.Itoa(p.port)
	}
	return net.JoinHostPort(p.host, strconv.Itoa(p.port))
}

// freePorts moves each port that is taken and not fixed to the next one that is free, and that no other part wants.
func freePorts(wanted []devPort, taken func(host string, port int) bool) ([]devPort, error) {
	chosen := slices.Clone(wanted)
	for i := range chosen {
		p := &chosen[i]
		rival := func(other devPort) bool { return other.flag != p.flag && other.port == p.port }
		for !p.fixed && (slices.ContainsFunc(chosen, rival) || taken(p.host, p.port)) {
			if p.port == wanted[i].port+portsTried {
				return nil, api.Errorf(api.CodeConflict, "ports %d to %d are all in use; choose a port for %s with --%s",
					wanted[i].port, p.port, p.use, p.flag)
			}
			p.port++
		}
	}
	return chosen, nil
}

// portTaken also tries ::1, where browsers look first for names below localhost.
func portTaken(host string, port int) bool {
	return slices.ContainsFunc([]string{host, "::1"}, func(host string) bool {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err == nil {
			l.Close()
		}
		return errors.Is(err, syscall.EADDRINUSE)
	})
}
