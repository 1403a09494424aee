package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/cmd/slipwayd/daemon"
)

// scratchMounts are the directories of which a scratch rack has its own, so that it neither sees the sockets of a rack
// on this machine nor leaves any.
var scratchMounts = []string{runRoot, "/run/containerd"}

// scratchCommand is the part of a drill that runs inside its namespaces.
func scratchCommand() *cobra.Command {
	var dir, domain string
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "scratch", Short: "Run a scratch rack; started by drill", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := locatePaths(dir)
			if err != nil {
				return err
			}
			if err := enclose(p); err != nil {
				return fmt.Errorf("close the scratch rack in: %w", err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "Starting the scratch rack...")
			access, err := startDev(cmd.Context(), p.Dir, []string{"--domain", domain, "--containerd", daemon.ContainerdOwn})
			if err != nil {
				return err
			}
			r, err := awaitApps(cmd.Context(), access, wait, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			doc, err := json.Marshal(r)
			return errors.Join(err, os.WriteFile(p.data(reportFile), doc, 0o600))
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "data directory")
	cmd.Flags().StringVar(&domain, "domain", "", "domain of the routes")
	cmd.Flags().DurationVar(&wait, "wait", appsWait, waitUsage)
	return cmd
}

// enclose prepares the new namespaces of this process, and opens the only way out.
func enclose(p paths) error {
	if os.Getpid() != 1 {
		return api.Errorf(api.CodeInvalid, "only slipwayd drill starts this")
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return err
	}
	for _, dir := range scratchMounts {
		if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=0711"); err != nil {
			return err
		}
	}
	lo, err := netlink.LinkByName("lo")
	if err == nil {
		err = netlink.LinkSetUp(lo)
	}
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", doorAddr)
	if err != nil {
		return err
	}
	door := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: doorAddr})
	door.Transport = &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", p.data("server/"+doorFile))
	}}
	go (&http.Server{Handler: door, ReadHeaderTimeout: time.Minute}).Serve(l) //nolint:errcheck // it ends with the program
	return nil
}
