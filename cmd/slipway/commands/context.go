package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/cmd/slipway/shell"
)

func (s CLI) contextCommand() *cobra.Command {
	list := func(context.Context, []string) error { return s.listContexts() }
	c := s.NewCommand(shell.Command{
		Use: "context", Aliases: []string{"racks"}, Short: "Switch between racks, and log out", Run: list,
		Long: "List the racks that you are logged in to. Commands use the current rack unless\n" +
			"you pass -r.",
		Example: "  slipway context\n  slipway context use production",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List racks", Long: "List the racks that you are logged in to.",
			Example: "  slipway context list", Run: list}),
		s.NewCommand(shell.Command{
			Use: "use NAME", Names: shell.RackNames, Short: "Choose the current rack",
			Long:    "Choose the rack that commands use unless you pass -r.",
			Example: "  slipway context use production", Args: shell.Between(1, 1),
			Run: func(_ context.Context, args []string) error { return s.useContext(args[0]) },
		}),
		s.NewCommand(shell.Command{
			Use: "remove NAME", Names: shell.RackNames, Short: "Forget a rack and its token",
			Loss: shell.Loses("This machine forgets rack %s and its token. The rack cannot show a token again."),
			Long: "Remove a rack and its token from this machine's configuration. The rack itself\n" +
				"does not change.",
			Example: "  slipway context remove old", Args: shell.Between(1, 1),
			Run: func(_ context.Context, args []string) error { return s.removeContext(args[0]) },
		}),
	)
	return c
}

func (s CLI) currentContext() error {
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	rack, ok := conf.Racks[conf.Current]
	if !ok {
		return shell.Usage("no rack is chosen; run: slipway login ADDRESS, or: slipway context use NAME")
	}
	return s.Print(contextRow{Name: conf.Current, Addr: rack.Addr, Current: true}, func() error {
		return s.Println(conf.Current)
	})
}

// contextRow is a rack in the configuration, without its token.
type contextRow struct {
	Name    string `json:"name"`
	Addr    string `json:"addr"`
	Current bool   `json:"current"`
}

func (s CLI) listContexts() error {
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	docs, rows := []contextRow{}, [][]string{}
	for _, name := range conf.Names() {
		row := contextRow{Name: name, Addr: conf.Racks[name].Addr, Current: name == conf.Current}
		docs = append(docs, row)
		mark := ""
		if row.Current {
			mark = "current"
		}
		rows = append(rows, []string{row.Name, row.Addr, mark})
	}
	return s.Print(docs, func() error { return s.Table([]string{"RACK", "ADDRESS", "STATUS"}, rows) })
}

func (s CLI) useContext(name string) error {
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	if _, ok := conf.Racks[name]; !ok {
		return conf.Unknown(name)
	}
	conf.Current = name
	if err := s.SaveConfig(conf); err != nil {
		return err
	}
	return s.Print(contextRow{Name: name, Addr: conf.Racks[name].Addr, Current: true}, func() error {
		return s.Println("Rack " + name + " is the current one.")
	})
}

func (s CLI) removeContext(name string) error {
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	if _, ok := conf.Racks[name]; !ok {
		return conf.Unknown(name)
	}
	delete(conf.Racks, name)
	if conf.Current == name {
		conf.Current = ""
	}
	if err := s.SaveConfig(conf); err != nil {
		return err
	}
	return s.Print(map[string]any{"name": name, "removed": true}, func() error {
		return s.Println("Rack " + name + " is forgotten.")
	})
}
