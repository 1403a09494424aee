package commands

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) drillCommand() *cobra.Command {
	var c *cobra.Command
	passed := pflag.NewFlagSet("", pflag.ContinueOnError) // to slipwayd
	passed.String("secret-key-file", "", "file with the bucket's secret access key")
	passed.String("recovery-key-file", "", "file with the recovery key")
	passed.String("dir", "", "parent directory for the scratch rack's data (default /var/tmp)")
	passed.String("wait", "", "how long to wait for the apps to become ready after their data is restored (default 5m)")
	c = s.NewCommand(shell.Command{
		Use: "drill", Short: "Test restoring the rack from its bucket", Args: shell.Between(0, 0),
		Long: "Test your disaster recovery. The command restores the rack from its bucket into\n" +
			"a temporary scratch rack on this machine and starts the apps. It reports how\n" +
			"long that took and what could not be restored, and then removes the scratch\n" +
			"rack. The command fails unless everything was restored.\n\n" +
			"Your real rack is not affected. The scratch rack has no outside network access,\n" +
			"and only reads from the bucket.\n\n" +
			"You need Linux, root, slipwayd, and enough capacity for all apps and their\n" +
			"data. You are prompted for the bucket's secret key and the recovery key.\n" +
			"Without a terminal, pass them as two lines on standard input, in that order.",
		Example: "  slipway rack drill\n  slipway rack drill --secret-key-file secret --recovery-key-file recovery.key",
		Run: s.OnRack(func(ctx context.Context, call shell.Call) error {
			args := []string{"--json=" + c.Flag("json").Value.String()}
			passed.VisitAll(func(f *pflag.Flag) {
				if f.Changed {
					args = append(args, "--"+f.Name+"="+f.Value.String())
				}
			})
			return s.drill(ctx, call, args)
		}),
	})
	c.Flags().AddFlagSet(passed)
	return c
}

// drill runs "slipwayd drill" for the bucket of the rack.
func (s CLI) drill(ctx context.Context, c shell.Call, args []string) error {
	at, err := c.Rack.BackupStore(ctx)
	if err != nil {
		return err
	}
	if at.Recovery == nil || at.Recovery.State.IsZero() {
		return api.Errorf(api.CodeConflict, "the bucket has no state of the rack, so it would not come back; "+
			"see: slipway rack bucket")
	}
	daemon, err := findDaemon()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, daemon, append([]string{"drill", "--bucket=" + at.Bucket, "--endpoint=" + at.Endpoint,
		"--region=" + at.Region, "--access-key=" + at.AccessKey, "--life=" + at.Recovery.Life}, args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.In, s.Out, s.Err
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it removes the scratch rack
	if err := cmd.Run(); ctx.Err() != nil || !errors.As(err, new(*exec.ExitError)) {
		return errors.Join(ctx.Err(), err)
	}
	return &shell.ExitError{Code: shell.ExitFailure} // it has said why
}

// findDaemon returns the path of slipwayd, if this machine can run a drill.
func findDaemon() (string, error) {
	const where = "; run it as root on a Linux machine with the package of Slipway, such as a node with room to spare"
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return "", api.Errorf(api.CodeDenied, "a drill starts containers on the machine where you type it"+where)
	}
	self, _ := os.Executable() // without it, only the PATH counts
	for _, name := range []string{filepath.Join(filepath.Dir(self), "slipwayd"), "slipwayd"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", api.Errorf(api.CodeNotFound, "a drill needs slipwayd, which this machine does not have"+where)
}
