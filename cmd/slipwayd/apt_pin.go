package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"slipway/agent/router/peers"
	"slipway/api/machine"
)

// aptPin keeps apt from choosing a newer package by itself. Unlike a hold, it does not stop an operator or
// `slipway rack upgrade` from installing a file or a named version.
const aptPin = `Explanation: apt update writes this file. Upgrade a rack of several machines with slipway rack upgrade.
Package: slipway
Pin: release o=Slipway
Pin-Priority: 1
`

func aptPinCommand() *cobra.Command {
	return &cobra.Command{
		Use: "apt-pin", Short: "Let apt upgrade only a rack of one machine; run by apt update", Hidden: true,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := locatePaths(packageSetup().data)
			if err != nil {
				return err
			}
			return setAptPin("/etc/apt", whyAptMustWait(p), cmd.OutOrStdout())
		},
	}
}

// whyAptMustWait returns "" if apt may upgrade this machine. In a larger rack, apt would restart servers without regard
// for their majority, and could take one machine several versions ahead of the others.
func whyAptMustWait(p paths) string {
	const several = "its rack has several machines"
	hasNode := exists(p.data("machine"))
	if !hasNode && !p.hasServer() {
		return "" // it belongs to no rack
	}
	if !hasNode || !p.hasServer() {
		return several
	}
	var nodes peers.Rack
	servers, unknown := machine.LoadRack(p.data("machine"))
	text, unread := os.ReadFile(peers.RackFile(p.run("net")))
	if errors.Join(unknown, unread, json.Unmarshal(text, &nodes)) != nil {
		return "its agent is not running, so the size of its rack is unknown"
	}
	if len(servers.Servers) > 1 || len(nodes.Peers) > 0 {
		return several
	}
	return ""
}

// setAptPin writes the pin if there is a reason, and removes it otherwise. etc is apt's configuration directory.
func setAptPin(etc, reason string, out io.Writer) error {
	file := filepath.Join(etc, "preferences.d", "slipway")
	if reason == "" {
		if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := os.WriteFile(file, []byte(aptPin), 0o644); err != nil {
		return fmt.Errorf("keep apt from upgrading Slipway: %w", err)
	}
	if exists(filepath.Join(etc, "sources.list.d", "slipway.sources")) {
		fmt.Fprintf(out, "slipway: apt will not upgrade Slipway on this machine, because %s.\n", reason)
		fmt.Fprintln(out, "slipway: use slipway rack upgrade instead; see /usr/share/doc/slipway/rack/upgrade.md")
	}
	return nil
}
