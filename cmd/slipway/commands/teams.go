package commands

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) teamsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "teams", Short: "Manage teams and their quotas", Run: s.OnRack(s.listTeams),
		Long: "List the teams, with their quotas and how much they have reserved. A team owns\n" +
			"apps. Those apps can call each other, and are closed to all other apps.",
		Example: "  slipway rack teams\n  slipway rack teams create shop --cpu 4000 --memory 8GiB",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List teams",
			Long:    "List the teams that your token has access to.",
			Example: "  slipway rack teams list", Run: s.OnRack(s.listTeams)}),
		s.NewCommand(shell.Command{Use: "info TEAM", Short: "Show a team's details", Args: shell.Between(1, 1),
			Long: "Show a team's quota, and how much each of its apps reserves.", Example: "  slipway rack teams info shop",
			Run: s.OnRack(s.teamInfo)}),
		s.putTeamCommand(shell.Command{Use: "create TEAM", Short: "Create a team",
			Long: "Create a team. Quotas that you omit are unlimited, except for --priority,\n" +
				"--series, --nfs and --privileged, which have restrictive defaults.",
			Example: "  slipway rack teams create shop --cpu 4000 --memory 8GiB --apps 10"}, true),
		s.putTeamCommand(shell.Command{Use: "set TEAM", Short: "Change a team's quota",
			Long: "Change a team's quota. Anything that you omit stays as it is. To reset a limit\n" +
				"to its default, set it to none. Lowering a quota does not stop anything that is\n" +
				"already running.",
			Example: "  slipway rack teams set shop --memory 16GiB --cpu none"}, false),
		s.NewCommand(shell.Command{Use: "remove TEAM", Short: "Remove a team", Args: shell.Between(1, 1),
			Loss: shell.Loses("Team %s is removed with its quota. Tokens that are for nothing else stop working for good."),
			Long: "Remove a team that has no apps. Tokens that had access only to this team are\n" +
				"revoked.",
			Example: "  slipway rack teams remove shop", Run: s.OnRack(s.removeTeam)}),
	)
	return c
}

func (s CLI) putTeamCommand(about shell.Command, create bool) *cobra.Command {
	var c *cobra.Command
	about.Args = shell.Between(1, 1)
	var info api.TeamInfo
	about.Check = func(_ context.Context, args []string) error {
		info = api.TeamInfo{Team: api.Team{Name: api.TeamName(args[0])}}
		return setQuota(&info.Team, c.Flags())
	}
	about.Run = s.OnRack(func(ctx context.Context, call shell.Call) (err error) {
		verb, put := "Creating", call.Rack.CreateTeam
		if !create {
			verb, put = "Changing", call.Rack.SetTeam
			if info, err = call.Rack.Team(ctx, info.Name); err != nil {
				return err
			}
			_ = setQuota(&info.Team, c.Flags()) // the flags were valid above
		}
		err = s.Step(verb+" team "+shell.OneLine(call.Args[0]), func() (string, error) {
			info, err = put(ctx, info.Team)
			return strings.Join(info.Over, "; "), err
		})
		if err != nil {
			return err
		}
		return s.Print(info, shell.Nothing)
	})
	c = s.NewCommand(about)
	f := c.Flags()
	f.String("cpu", "", "total CPU that the team's apps can reserve: "+shell.CPUUsage)
	f.String("memory", "", "total memory that the team's apps can reserve, such as 8GiB")
	f.String("disk", "", "total disk space that the team's apps can reserve, such as 100GiB")
	f.String("gpus", "", "total GPUs that the team's apps can reserve")
	f.String("apps", "", "maximum number of apps, not counting previews")
	f.String("previews", "", "maximum number of previews")
	f.String("priority", "", "highest priority that the team's services can have (default 50)")
	f.String("series", "", "metric series that each node keeps for the team per hour (default 5000)")
	f.StringArray("pool", nil, "pool that the team can use; may be repeated (default: all)")
	f.StringArray("nfs", nil,
		"NFS directory that the team can mount, as HOST:/DIRECTORY; may be repeated (default: none)")
	f.Bool("privileged", false, "let the team's services request privileges, where the rack allows them")
	return c
}

// setQuota changes what the flags name.
func setQuota(t *api.Team, flags *pflag.FlagSet) error {
	q := &t.Quota
	setList(&q.Pools, flags, "pool")
	setList(&t.Shares, flags, "nfs")
	if flags.Changed("privileged") {
		t.Privileged, _ = flags.GetBool("privileged") // the flag has this type
	}
	for _, err := range []error{
		setLimit(&q.CPU, flags, "cpu", quotaCPU), setLimit(&q.Memory, flags, "memory", quotaSize),
		setLimit(&q.Disk, flags, "disk", quotaSize), setLimit(&q.GPUs, flags, "gpus", wholeNumber),
		setLimit(&q.Apps, flags, "apps", wholeNumber), setLimit(&q.Previews, flags, "previews", wholeNumber),
		setLimit(&q.Priority, flags, "priority", wholeNumber), setLimit(&q.Series, flags, "series", wholeNumber),
	} {
		if err != nil {
			return err
		}
	}
	return nil
}

// wholeNumber, quotaCPU and quotaSize return a limit, or what the text should be.
func wholeNumber(text string) (n int64, want string) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 && n <= math.MaxInt32 {
		return n, ""
	}
	return 0, "a whole number"
}

func quotaCPU(text string) (n int64, want string) {
	if cpu, err := api.ParseCPU(text); err == nil && cpu <= math.MaxInt32 {
		return int64(cpu), ""
	}
	return 0, shell.CPUUsage
}

func quotaSize(text string) (n int64, want string) {
	size, err := api.ParseSize(text, 0)
	if err != nil && text != "0" {
		return 0, "a size with a unit, such as 512MiB or 8GiB"
	}
	return int64(size), ""
}

func setLimit[T ~int | ~int64](limit **T, flags *pflag.FlagSet, name string, read func(string) (int64, string)) error {
	if !flags.Changed(name) {
		return nil
	}
	text := flags.Lookup(name).Value.String()
	*limit = nil
	if text == "none" {
		return nil
	}
	n, want := read(text)
	if want != "" {
		return shell.Usage("--%s %.40q is not %s, nor none", name, text, want)
	}
	*limit = new(T(n))
	return nil
}

func setList[T ~string](list *[]T, flags *pflag.FlagSet, name string) {
	if !flags.Changed(name) {
		return
	}
	texts, _ := flags.GetStringArray(name) // the flag has this type
	*list = nil
	for _, text := range slices.Compact(slices.Sorted(slices.Values(texts))) {
		if text != "none" {
			*list = append(*list, T(text))
		}
	}
}

// ofLimit returns an amount, with its limit if there is one.
func ofLimit[T api.MilliCPU | api.Bytes | int](used T, limit *T) string {
	if limit == nil {
		return fmt.Sprint(used)
	}
	return fmt.Sprintf("%v of %v", used, *limit)
}

func reservedCells(r api.Reserved, q api.Quota) []string {
	return []string{ofLimit(r.CPU, q.CPU), ofLimit(r.Memory, q.Memory), ofLimit(r.Disk, q.Disk), ofLimit(r.GPUs, q.GPUs)}
}

func (s CLI) listTeams(ctx context.Context, c shell.Call) error {
	teams, err := c.Rack.Teams(ctx)
	if err != nil {
		return err
	}
	return s.Print(teams, func() error {
		var rows [][]string
		for _, t := range teams {
			rows = append(rows, append([]string{string(t.Name), ofLimit(t.Reserved.Apps, t.Quota.Apps),
				ofLimit(t.Reserved.Previews, t.Quota.Previews)}, reservedCells(t.Reserved, t.Quota)...))
		}
		return s.Table([]string{"TEAM", "APPS", "PREVIEWS", "CPU", "MEMORY", "DISK", "GPUS"}, rows)
	})
}

func (s CLI) teamInfo(ctx context.Context, c shell.Call) error {
	t, err := c.Rack.Team(ctx, api.TeamName(c.Args[0]))
	if err != nil {
		return err
	}
	return s.Print(t, func() error {
		r, q := t.Reserved, t.Quota
		err := s.PrintFields("Name", string(t.Name), "Apps", ofLimit(r.Apps, q.Apps),
			"Previews", ofLimit(r.Previews, q.Previews), "CPU", ofLimit(r.CPU, q.CPU), "Memory", ofLimit(r.Memory, q.Memory),
			"Disk", ofLimit(r.Disk, q.Disk), "GPUs", ofLimit(r.GPUs, q.GPUs),
			"Priority", fmt.Sprint("up to ", q.PriorityMax()), "Series", fmt.Sprint(q.SeriesMax(), " on each node"),
			"Pools", strings.Trim(fmt.Sprint(q.Pools), "[]"), "NFS", strings.Join(t.Shares, " "),
			"Privileges", map[bool]string{true: "allowed"}[t.Privileged], "Over", strings.Join(t.Over, "; "))
		if err != nil || len(t.Apps) == 0 {
			return err
		}
		var rows [][]string
		for _, a := range t.Apps {
			rows = append(rows, append([]string{string(a.Name)}, reservedCells(a.Reserved, api.Quota{})...))
		}
		if err := s.Println(""); err != nil {
			return err
		}
		return s.Table([]string{"APP", "CPU", "MEMORY", "DISK", "GPUS"}, rows)
	})
}

func (s CLI) removeTeam(ctx context.Context, c shell.Call) error {
	err := s.Step("Removing team "+shell.OneLine(c.Args[0]), func() (string, error) {
		return "", c.Rack.RemoveTeam(ctx, api.TeamName(c.Args[0]))
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"team": c.Args[0], "deleted": true}, shell.Nothing)
}

func (s CLI) createAppCommand() *cobra.Command {
	team := ""
	c := s.NewCommand(shell.Command{
		Use: "create [NAME]", Short: "Create an app", Example: "  slipway apps create hello", Args: shell.Between(0, 1),
		Long: "Create an empty app. The app's name becomes part of its address:\n" +
			"<app>.<domain>.",
		Run: s.withApp(func(ctx context.Context, rack *client.Client, app api.AppName) error {
			return s.createApp(ctx, rack, app, api.TeamName(team))
		}),
	})
	c.Flags().StringVar(&team, "team", "", "team that owns the app (default: your token's team)")
	return c
}

func (s CLI) moveAppCommand() *cobra.Command {
	team, none := "", false
	c := s.NewCommand(shell.Command{
		Use: "move [NAME]", Names: shell.AppNames, Short: "Move an app to a team", Args: shell.Between(0, 1),
		Long: "Move an app to a team. The app must fit within the team's quota. No processes\n" +
			"restart.\n\n" +
			"After the move, apps outside the team cannot connect to the app unless they are\n" +
			"listed under `allow` in its manifest. Run `slipway apps network` first to see\n" +
			"which apps connect to it.",
		Example: "  slipway apps move hello --team shop\n  slipway apps move hello --no-team",
		Run: s.withApp(func(ctx context.Context, rack *client.Client, app api.AppName) error {
			if (team != "") == none {
				return shell.Usage("give either --team TEAM or --no-team")
			}
			err := s.Step("Moving "+string(app), func() (string, error) {
				return "", rack.MoveApp(ctx, app, api.TeamName(team))
			})
			if err != nil {
				return err
			}
			return s.Print(map[string]string{"app": string(app), "team": team}, shell.Nothing)
		}),
	})
	c.Flags().StringVar(&team, "team", "", "team to move the app to")
	c.Flags().BoolVar(&none, "no-team", false, "remove the app from its team")
	return c
}
