package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) passwordCommand() *cobra.Command {
	finish, undo, yes := false, false, false
	c := s.NewCommand(shell.Command{
		Use: "password RESOURCE", Short: "Rotate a database's password without downtime", Args: shell.Between(1, 1),
		Long: "Give a database or cache a new random password. The services that use it,\n" +
			"including those in other apps, restart one copy at a time, and both passwords\n" +
			"work in the meantime. The old password stops working when the last process that\n" +
			"has it has exited. The database itself does not restart. Older releases get the\n" +
			"new password too.\n\n" +
			"For Postgres, the user name changes as well, so your app must read it from the\n" +
			"URL or from NAME_USER. For a bucket, the password is the secret key, and URLs\n" +
			"that were presigned with the old key stop working.\n\n" +
			"The rotation continues even if you press Ctrl-C. Run the command again to\n" +
			"follow it.",
		Example: "  slipway resources password database\n  slipway resources password database --finish",
		Run: func(ctx context.Context, args []string) error {
			if finish && undo {
				return shell.Usage("--finish and --undo exclude each other")
			}
			step, question := "", "Give %s of %s a new password, and restart the services that use it?"
			switch {
			case finish:
				step, question = client.PasswordFinish, "End the old password of %s of %s now? Processes that have it lose access."
			case undo:
				step, question = client.PasswordUndo, "Go back to the old password of %s of %s?"
			}
			return s.withResource(func(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo) error {
				if watches := step == "" && r.Password != nil && !r.Password.Phase.Ended(); !yes && !watches {
					if err := s.Confirm(ctx, fmt.Sprintf(question, r.Name, app)); err != nil {
						return err
					}
				}
				var begun api.VolumeRecord
				err := s.withStopConsent(ctx, yes, func(ctx context.Context) (err error) {
					begun, err = rack.ChangePassword(ctx, app, r.Name, step)
					return err
				})
				if err != nil {
					return err
				}
				return s.followPassword(ctx, rack, &begun)
			})(ctx, args)
		},
	})
	c.Flags().BoolVar(&finish, "finish", false, "stop waiting for processes that still have the old password")
	c.Flags().BoolVar(&undo, "undo", false, "go back to the old password; only possible while both passwords work")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// followPassword waits until a change has ended, and says what it waits for.
func (s CLI) followPassword(ctx context.Context, rack *client.Client, begun *api.VolumeRecord) error {
	said := ""
	now, err := s.awaitVolume(ctx, rack, begun, func(v *api.VolumeStatus) (bool, error) {
		switch p := v.Password; {
		case p == nil || p.Number != begun.Password.Number:
			return false, api.Errorf(api.CodeConflict, "somebody else has changed the password of %s; see: slipway events -a %s",
				v.Name(), v.App)
		case p.Phase == api.PasswordFailed:
			return false, api.Errorf(api.CodeConflict, "%s keeps its password: %s", v.Name(), p.Message)
		case p.Message != "" && p.Message != said:
			said = p.Message
			s.Say("The change %s", shell.OneLine(said))
		}
		return !v.Password.Phase.Ended(), nil
	})
	if err != nil {
		return err
	}
	s.Say("%s accepts one password now; for clients outside the rack, see: slipway resources url %s -a %s", now.Name(),
		now.Name(), now.App)
	return s.Print(now.Password, shell.Nothing)
}

// passwordLine describes the last change of a password; "" for none.
func (s CLI) passwordLine(p *api.Password) string {
	switch {
	case p == nil:
		return ""
	case p.Phase == api.PasswordDone:
		return "changed " + s.Ago(p.Since)
	case p.Phase == api.PasswordFailed:
		return "its change failed " + s.Ago(p.Since) + ": " + p.Message
	case p.Message == "":
		return "being changed"
	}
	return "its change " + p.Message
}
