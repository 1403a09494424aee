package commands

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/mod/semver"

	"slipway/api"
	"slipway/cmd/slipway/machines"
	"slipway/cmd/slipway/shell"
)

// upgradeFlags are the flags of an upgrade over SSH.
type upgradeFlags struct {
	machines.Options
	machines.Reach
	backup, passphraseFile string
	noBackup               bool
}

func (s CLI) upgradeCommand() *cobra.Command {
	var finish bool
	var f upgradeFlags
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "upgrade", Short: "Upgrade the rack, check an upgrade's progress, or finish it",
		Loss:    lossIf(&finish, "When the upgrade is finished, no server can go back to the old version."),
		Example: "  slipway rack upgrade --package bin/release\n  slipway rack upgrade\n  slipway rack upgrade --finish",
		Long: "Upgrade the rack to a new version of Slipway. With --package, the command backs\n" +
			"up the rack and upgrades one machine at a time over SSH: the servers first,\n" +
			"with the leader last. It stops if a machine does not work after its upgrade.\n" +
			"With three or more servers, a majority always stays up. If the command is\n" +
			"interrupted, run it again to continue.\n\n" +
			"Without --package, the command lists each machine's version and tells you which\n" +
			"machine to upgrade next. If you need to wait first, it exits with code 3.\n\n" +
			"When you are happy with the new version, run the command with --finish. Until\n" +
			"then, you can downgrade the servers, and features that need the new version are\n" +
			"refused. After --finish, the old version can no longer be part of the rack.",
		Check: func(context.Context, []string) error {
			if finish && c.Flags().Changed("package") {
				return shell.Usage("--finish cannot be undone, so it is a command of its own: first try the new version")
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, call shell.Call) error {
			if c.Flags().Changed("package") {
				if err := s.upgradeMachines(ctx, call, f); err != nil {
					return err
				}
			}
			return s.upgrade(ctx, call, finish)
		}),
	})
	c.Flags().BoolVar(&finish, "finish", false, "enable the new version's features; you cannot downgrade afterwards")
	c.Flags().StringVar(&f.Package, "package", "", "package file or release directory to install")
	c.Flags().StringVar(&f.backup, "backup", "", "file for the backup (default: rack-TIME.backup in this directory)")
	c.Flags().StringVar(&f.passphraseFile, "passphrase-file", "",
		"file with the passphrase of the backup (default: standard input)")
	c.Flags().BoolVar(&f.noBackup, "no-backup", false, "do not back up the rack first")
	roundFlags(c, &f.Reach)
	sshFlags(c, &f.Options, 5*time.Minute)
	return c
}

func (s CLI) upgradeMachines(ctx context.Context, c shell.Call, f upgradeFlags) error {
	backUp := func() error {
		if f.noBackup {
			return nil
		}
		path := unusedPath(cmp.Or(f.backup, "rack-"+s.Now().UTC().Format("20060102-150405")+".backup"))
		if f.passphraseFile == "" {
			s.Say("The backup needs a passphrase. Keep it: without it, nobody can use the backup.")
		}
		secret, err := s.readPassphrase(ctx, f.passphraseFile)
		if err == nil {
			_, err = s.backUpRack(ctx, c, path, secret)
		}
		if err != nil {
			return fmt.Errorf("back up the rack: %w; no machine was upgraded without a backup, see --passphrase-file and "+
				"--no-backup", err)
		}
		return nil
	}
	return machines.With(s.Shell, f.Options, func(o *machines.Operator) error { return o.Upgrade(ctx, f.Reach, backUp) })
}

// unusedPath adds a number to the path of a file that exists: that may be the only backup from before the upgrade.
func unusedPath(path string) string {
	for free, n := path, 2; ; n++ {
		if info, err := os.Lstat(free); err != nil || info.IsDir() { // writing says what is wrong
			return free
		}
		free = fmt.Sprint(path, ".", n)
	}
}

func (s CLI) upgrade(ctx context.Context, c shell.Call, finish bool) error {
	u, err := c.Rack.PlanUpgrade(ctx)
	if err != nil {
		return err
	}
	if finish {
		err := s.Step("Finishing the upgrade", func() (string, error) {
			before := u.Format
			u, err = c.Rack.FinishUpgrade(ctx)
			return fmt.Sprintf("format %d, %d before", u.Format, before), err
		})
		if err != nil {
			return err
		}
	}
	if err := s.Print(u, func() error { return s.showUpgrade(u) }); err != nil {
		return err
	}
	if note := outdatedNote(u.Servers); note != "" {
		fmt.Fprintf(s.Err, "NOTE: %s\n", shell.OneLine(note))
	}
	if len(u.Wait) > 0 {
		return api.Errorf(api.CodeConflict, "do not upgrade a machine now: %s", strings.Join(u.Wait, "; "))
	}
	return nil
}

// outdatedNote says how to upgrade a rack that is too old for this CLI, which can only inspect it and back it up. It
// returns "" for any other rack.
func outdatedNote(servers []api.Server) string {
	for _, one := range servers {
		release := semver.MajorMinor("v" + strings.TrimPrefix(one.Version, "v"))
		if release != "" && semver.Compare(release, "v"+api.OldestVersion) < 0 {
			return fmt.Sprintf("server %s runs %s, and this CLI needs %s or newer. Upgrade the rack to %[3]s first, "+
				"one release at a time, each with the CLI of that release; see docs/rack/upgrade.md",
				one.Called(), one.Version, api.OldestVersion)
		}
	}
	return ""
}

func (s CLI) showUpgrade(u api.Upgrade) error {
	var rows [][]string
	for _, one := range u.Servers {
		rows = append(rows, []string{one.Called(), serverRole(one), one.Version, one.Formats.String(), one.Status})
	}
	for _, n := range u.Nodes {
		rows = append(rows, []string{n.Name, "node", n.Version, "", string(n.Status)})
	}
	if err := s.Table([]string{"NAME", "ROLE", "VERSION", "FORMATS", "STATUS"}, rows); err != nil {
		return err
	}
	next := u.Next
	if next == "" && len(u.Wait) > 0 {
		next = "wait, see below"
	} else if next == "" {
		next = "nothing: all machines have the same version; you can start an upgrade"
	}
	format := fmt.Sprint(u.Format)
	if u.CanFinish() {
		format += fmt.Sprintf(", %d once the upgrade is finished", u.Reads)
	}
	return s.PrintFields("Format", format, "Next", next)
}
