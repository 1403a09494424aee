package commands

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/durable"
	"slipway/internal/textfile"
)

func (s CLI) rackCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "rack", Short: "Show and manage the rack", Example: "  slipway rack\n  slipway rack -r production --json",
		Long: "Show an overview of the rack: its domain, its machines, and how much of their\n" +
			"capacity is reserved. Use the subcommands to install, upgrade, back up and\n" +
			"configure the rack.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			info, err := c.Rack.Rack(ctx)
			if err != nil {
				return err
			}
			troubles := ""
			if info.Troubles > 0 {
				troubles = fmt.Sprintf("%d; see: slipway status", info.Troubles)
			}
			return s.Print(info, func() error {
				return s.PrintFields("Name", info.Name, "Domain", info.Domain, "Status", info.Status,
					"Troubles", troubles, "Version", info.Version,
					"Servers", fmt.Sprint(info.Servers), "Nodes", fmt.Sprint(info.Nodes), "Apps", fmt.Sprint(info.Apps),
					"Processes", fmt.Sprint(info.Processes),
					"CPU", fmt.Sprintf("%s of %s reserved", info.Used.CPU, info.Capacity.CPU),
					"Memory", fmt.Sprintf("%s of %s reserved", info.Used.Memory, info.Capacity.Memory))
			})
		}),
	})
	c.AddCommand(s.serversCommand(), s.upgradeCommand(), s.caCommand(), s.joinTokenCommand(), s.backupCommand(),
		s.rackPsCommand(), s.rackLogsCommand(), s.accessCommand(), s.rackInstallCommand(),
		s.sharedResourcesCommand(), s.bucketCommand(), s.drillCommand())
	c.AddCommand(s.encryptCommand(), s.uninstallCommand(), s.rackDomainCommand(), s.rackExportCommand(),
		s.rackApplyCommand(), s.rackDiskCommand())
	return c
}

func (s CLI) serversCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "servers", Short: "List the rack's servers",
		Example: "  slipway rack servers\n  slipway rack servers remove s2",
		Long: "List the rack's servers: the machines that store its state and decide what runs\n" +
			"where. The rack needs more than half of the voting servers to be reachable.\n\n" +
			"FILES says whether a server has all images, sources and backups.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			servers, err := c.Rack.Servers(ctx)
			if err != nil {
				return err
			}
			s.SaveServers(servers)
			return s.Print(servers, func() error {
				var rows [][]string
				for _, one := range servers {
					rows = append(rows, []string{one.ID, one.Name, one.Status, serverRole(one), one.Addr, one.Version,
						s.Ago(one.Joined), serverFiles(one)})
				}
				return s.Table([]string{"ID", "NAME", "STATUS", "ROLE", "ADDRESS", "VERSION", "JOINED", "FILES"}, rows)
			})
		}),
	})
	c.AddCommand(s.removeServerCommand())
	return c
}

// serverFiles says whether a server has all files.
func serverFiles(one api.Server) string {
	switch {
	case one.Lacks == nil:
		return "unknown"
	case *one.Lacks == api.FileCounts{}:
		return "complete"
	}
	return "lacks " + one.Lacks.String()
}

func (s CLI) removeServerCommand() *cobra.Command {
	var force bool
	c := s.NewCommand(shell.Command{
		Use: "remove SERVER", Short: "Remove a server permanently", Args: shell.Between(1, 1),
		Loss:    shell.Loses("Server %s is removed for good. It can join again only with an empty data directory."),
		Example: "  slipway rack servers remove s2 --reason \"disk is broken\"",
		Long: "Permanently remove a server, by its ID or name. Before the machine can rejoin,\n" +
			"you must empty its data directory.\n\n" +
			"The rack refuses if the remaining servers would have no majority, or if they\n" +
			"lack an image, a source or a backup that this server may have.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			s.LearnServers(ctx) // first too, because the login may know only the server that is about to go
			defer s.LearnServers(ctx)
			err := s.Step("Removing server "+shell.OneLine(c.Args[0]), func() (string, error) {
				if force {
					return "", c.Rack.ForceRemoveServer(ctx, c.Args[0])
				}
				return "", c.Rack.RemoveServer(ctx, c.Args[0])
			})
			if err != nil {
				return err
			}
			return s.Print(map[string]string{"server": c.Args[0]}, func() error { return nil })
		}),
	})
	c.Flags().BoolVar(&force, "force", false, "remove it even if the rack loses its majority or the last copy of a file")
	return c
}

// serverRole returns the role of a server in the cluster.
func serverRole(one api.Server) string {
	switch {
	case one.Leader:
		return "leader"
	case one.Voter:
		return "voter"
	}
	return "joining"
}

func (s CLI) joinTokenCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "join-token server|agent", Short: "Create a new join token for machines", Args: shell.Between(1, 1),
		Example: "  slipway rack join-token agent > join-agent.token\n  slipway rack join-token server --json",
		Long: "Create and print a new token that servers or agents use to join the rack. The\n" +
			"token is shown only once, and the previous token is revoked. Machines that have\n" +
			"already joined are not affected.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			token, err := c.Rack.RotateJoinToken(ctx, c.Args[0])
			if err != nil {
				return err
			}
			return s.Print(map[string]string{"role": c.Args[0], "token": token}, func() error { return s.Println(token) })
		}),
	})
}

func (s CLI) backupCommand() *cobra.Command {
	var file string
	var secret string
	c := s.NewCommand(shell.Command{
		Use: "backup FILE", Short: "Back up the rack to a file", Args: shell.Between(1, 1),
		Example: "  slipway rack backup rack.backup --passphrase-file key\n  slipway rack backup rack.backup < key",
		Long: "Write an encrypted backup of the rack's apps, releases, environment variables,\n" +
			"tokens and keys to a file. Images and volumes are not included. To create a\n" +
			"rack from the backup, run `slipwayd restore`.\n\n" +
			"The passphrase is read from standard input or from --passphrase-file. Keep it\n" +
			"safe: the backup cannot be restored without it.",
		Check: func(ctx context.Context, _ []string) (err error) {
			secret, err = s.readPassphrase(ctx, file)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			size, err := s.backUpRack(ctx, c, c.Args[0], secret)
			if err != nil {
				return err
			}
			return s.Print(map[string]any{"file": c.Args[0], "bytes": size}, shell.Nothing)
		}),
	})
	c.Flags().StringVar(&file, "passphrase-file", "", "file with the passphrase")
	return c
}

// readPassphrase reads the passphrase of a backup from a file, or from standard input if there is none.
func (s CLI) readPassphrase(ctx context.Context, file string) (string, error) {
	if file == "" {
		return s.ReadSecret(ctx, "Passphrase: ")
	}
	b, err := textfile.Read(file, shell.FileMax)
	if err != nil {
		return "", shell.Usage("read the passphrase: %w", err)
	}
	return strings.TrimRight(string(b), "\r\n"), nil
}

func (s CLI) backUpRack(ctx context.Context, c shell.Call, path, secret string) (size int64, err error) {
	err = s.Step("Writing "+shell.OneLine(path), func() (string, error) {
		size, err = durable.Write(path, func(w io.Writer) error { return c.Rack.Backup(ctx, w, secret) })
		return api.Bytes(size).String(), err
	})
	return size, err
}
