package shell

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
)

// completeMax is how long completion waits for names from the rack.
const completeMax = 2 * time.Second

// NameKind is the kind of thing that an argument names.
type NameKind string

const (
	noNames               NameKind = ""
	DirectoryNames        NameKind = "directory"
	AppNames              NameKind = "app"
	ServiceNames          NameKind = "service"
	ProcessNames          NameKind = "process"
	ProcessOrServiceNames NameKind = "process or service"
	ReleaseNames          NameKind = "release"
	BuildNames            NameKind = "build"
	RackNames             NameKind = "rack"
	ObjectNames           NameKind = "anything of an app"
	NodeNames             NameKind = "node"
	PoolNames             NameKind = "pool"
	TokenNames            NameKind = "token"
	RegistryNames         NameKind = "registry"
	CertificateNames      NameKind = "certificate"
	DrainNames            NameKind = "drain"
	ChannelNames          NameKind = "channel"
	TimerNames            NameKind = "timer"
	JobNames              NameKind = "job"
	SharedNames           NameKind = "shared resource"
)

// Completion completes arguments, each with the names of one kind. If the rack does not respond, there are no
// suggestions, because a shell cannot show errors during completion.
func (s *Shell) Completion(kinds ...NameKind) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		what := noNames
		if len(args) < len(kinds) {
			what = kinds[len(args)]
		}
		switch {
		case what == noNames:
			return nil, cobra.ShellCompDirectiveNoFileComp
		case what == DirectoryNames:
			return nil, cobra.ShellCompDirectiveFilterDirs
		}
		ctx := c.Context()
		if ctx == nil {
			ctx = context.Background()
		}
		ctx, cancel := context.WithTimeout(ctx, completeMax)
		defer cancel()
		found, err := s.find(ctx, what)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return found, cobra.ShellCompDirectiveNoFileComp
	}
}

// find lists the names of a kind.
func (s *Shell) find(ctx context.Context, what NameKind) ([]string, error) {
	switch what {
	case RackNames:
		conf, err := s.LoadConfig()
		return conf.Names(), err
	case AppNames, NodeNames, PoolNames, TokenNames, RegistryNames, CertificateNames, DrainNames, SharedNames,
		ChannelNames:
		rack, err := s.Connect(ctx)
		switch {
		case err != nil:
			return nil, err
		case what == NodeNames:
			return toNames(func(n api.Node) string { return string(n.ID) + "\t" + OneLine(n.Name) })(rack.Nodes(ctx))
		case what == TokenNames:
			return toNames(func(t api.Token) string { return t.Name + "\t" + t.Role })(rack.Tokens(ctx))
		case what == RegistryNames:
			return toNames(func(r api.Registry) string { return r.Server + "\t" + OneLine(r.Username) })(rack.Registries(ctx))
		case what == CertificateNames:
			return toNames(func(c api.Certificate) string { return c.ID + "\t" + OneLine(c.Issuer) })(rack.Certificates(ctx))
		case what == DrainNames:
			return toNames(func(d api.Drain) string { return d.Name + "\t" + OneLine(d.URL) })(rack.Drains(ctx))
		case what == ChannelNames:
			all, err := rack.Channels(ctx, api.AppName(s.AppFlag))
			return toNames(func(c api.Channel) string { return c.Name + "\t" + OneLine(c.To) })(all.Channels, err)
		case what == SharedNames:
			return toNames(func(r api.ResourceInfo) string { return string(r.Name) + "\t" + r.Type })(rack.SharedResources(ctx))
		case what == PoolNames:
			return toNames(func(p api.Pool) string { return string(p.Name) + "\t" + string(p.Strategy) })(rack.Pools(ctx))
		}
		return toNames(func(a api.AppInfo) string { return string(a.Name) })(rack.Apps(ctx))
	}
	rack, app, err := s.Open(ctx)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, list := range map[NameKind][]func(context.Context, *client.Client, api.AppName) ([]string, error){
		ServiceNames: {findServices}, ProcessNames: {findProcesses}, ReleaseNames: {findReleases}, BuildNames: {findBuilds},
		TimerNames:            {findTimers},
		JobNames:              {findJobs},
		ProcessOrServiceNames: {findServices, findProcesses},
		ObjectNames:           {findServices, findProcesses, findReleases, findBuilds},
	}[what] {
		found, err := list(ctx, rack, app)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func findServices(ctx context.Context, rack *client.Client, app api.AppName) ([]string, error) {
	return toNames(func(v api.ServiceInfo) string { return string(v.Name) })(rack.Services(ctx, app))
}

func findProcesses(ctx context.Context, rack *client.Client, app api.AppName) ([]string, error) {
	return toNames(func(p api.ProcessInfo) string { return string(p.ID) + "\t" + string(p.Service) + " " + p.Status })(
		rack.Processes(ctx, client.ProcessFilter{App: app}))
}

func findJobs(ctx context.Context, rack *client.Client, app api.AppName) ([]string, error) {
	return toNames(func(j api.JobInfo) string { return string(j.ID) + "\t" + string(j.Name) })(rack.Jobs(ctx, app))
}

func findTimers(ctx context.Context, rack *client.Client, app api.AppName) ([]string, error) {
	return toNames(func(t api.TimerInfo) string { return string(t.Name) + "\t" + t.Schedule })(rack.Timers(ctx, app))
}

func findReleases(ctx context.Context, rack *client.Client, app api.AppName) ([]string, error) {
	return toNames(func(r api.ReleaseInfo) string {
		return string(r.ID) + "\t" + OneLine(r.Description)
	})(rack.Releases(ctx, app))
}

func findBuilds(ctx context.Context, rack *client.Client, app api.AppName) ([]string, error) {
	return toNames(func(b api.BuildInfo) string {
		return string(b.ID) + "\t" + OneLine(b.Description)
	})(rack.Builds(ctx, app))
}

// toNames converts the results of a list call to names. A description may follow a name, after a tab.
func toNames[T any](name func(T) string) func([]T, error) ([]string, error) {
	return func(nouns []T, err error) ([]string, error) {
		all := make([]string, 0, len(nouns))
		for _, n := range nouns {
			all = append(all, name(n))
		}
		return all, err
	}
}
