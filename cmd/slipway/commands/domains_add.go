package commands

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/cmd/slipway/shell"
	"slipway/internal/textfile"
)

const (
	// hostsFileMax is the largest file of host names.
	hostsFileMax = 4 << 20
	// shownMax is up to how many added names the command lists them.
	shownMax = 20
)

func (s CLI) addDomainsCommand() *cobra.Command {
	var service, file string
	var hosts []string
	c := s.NewCommand(shell.Command{
		Use: "add HOST...", Short: "Add domains to an app without deploying", Args: cobra.ArbitraryArgs,
		Long: "Add custom domains to an app, such as your own domain or your customers'\n" +
			"domains. No deployment is needed, and the domains stay across deployments until\n" +
			"you remove them. Each domain gets a certificate once its DNS record points to\n" +
			"the rack.\n\n" +
			"If any domain is refused, none are added. Add a domain again to change its\n" +
			"service, or to have its DNS record checked immediately.",
		Example: "  slipway domains add shop.customer.example\n  slipway domains add --file customers.txt --service web",
		Check: func(ctx context.Context, args []string) (err error) {
			hosts, err = s.hostsIn(ctx, args, file)
			return err
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.addDomains(ctx, c, api.ServiceName(service), hosts)
		}),
	})
	c.Flags().StringVar(&service, "service", "",
		"service that handles the requests (default: the main service, such as web)")
	c.Flags().StringVar(&file, "file", "", "file with one domain per line, or - for standard input")
	return c
}

func (s CLI) removeDomainsCommand() *cobra.Command {
	var file string
	var hosts []string
	c := s.NewCommand(shell.Command{
		Use: "remove HOST...", Short: "Remove domains from an app", Args: cobra.ArbitraryArgs,
		Loss: s.appLoses("stops answering for these host names, and other apps can take them."),
		Long: "Remove domains that were added with `slipway domains add`. If the app does not\n" +
			"have one of the domains, none are removed. Their certificates are kept until\n" +
			"they expire.",
		Example: "  slipway domains remove shop.customer.example",
		Check: func(ctx context.Context, args []string) (err error) {
			hosts, err = s.hostsIn(ctx, args, file)
			return err
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.removeDomains(ctx, c, hosts) }),
	})
	c.Flags().StringVar(&file, "file", "", "file with one domain per line, or - for standard input")
	return c
}

func (s CLI) addDomains(ctx context.Context, c shell.Call, service api.ServiceName, hosts []string) error {
	var domains []api.Domain
	err := s.Step(fmt.Sprintf("Adding %s to %s", nameHosts(hosts), c.App), func() (_ string, err error) {
		domains, err = c.Rack.AddDomains(ctx, c.App, service, hosts...)
		return "", err
	})
	if err != nil {
		return err
	}
	return s.Print(domains, func() error {
		if len(domains) > shownMax {
			return s.Println("next: slipway domains -a " + string(c.App))
		}
		return s.printDomains(domains)
	})
}

func (s CLI) removeDomains(ctx context.Context, c shell.Call, hosts []string) error {
	err := s.Step(fmt.Sprintf("Removing %s from %s", nameHosts(hosts), c.App), func() (string, error) {
		return "", c.Rack.RemoveDomains(ctx, c.App, hosts...)
	})
	if err != nil {
		return err
	}
	return s.Print(map[string][]string{"removed": hosts}, shell.Nothing)
}

func nameHosts(hosts []string) string {
	if len(hosts) == 1 {
		return hostname.Show(hosts[0])
	}
	return shell.Count(len(hosts), "domain")
}

// hostsIn returns the host names in the arguments and in a file, each once. The file can have comments after #.
func (s CLI) hostsIn(ctx context.Context, args []string, file string) (hosts []string, err error) {
	text, err := s.readHosts(ctx, file)
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	add := func(where, word string) error {
		host, problem := hostname.Parse(word)
		switch {
		case problem != nil:
			return api.Errorf(api.CodeInvalid, "%s%.100q is not a host name: %w", where, word, problem)
		case seen[host]:
		case len(hosts) == api.AddedDomainsMax:
			return api.Errorf(api.CodeInvalid, "these are more than %d host names, the limit of a rack", api.AddedDomainsMax)
		default:
			seen[host], hosts = true, append(hosts, host)
		}
		return nil
	}
	for _, arg := range args {
		if err := add("", arg); err != nil {
			return nil, err
		}
	}
	for i, line := range strings.Split(text, "\n") {
		if line, _, _ = strings.Cut(line, "#"); strings.TrimSpace(line) == "" {
			continue
		}
		if err := add(fmt.Sprintf("%s, line %d: ", shell.OneLine(file), i+1), strings.TrimSpace(line)); err != nil {
			return nil, err
		}
	}
	if len(hosts) == 0 {
		return nil, shell.Usage("no host name was given; write them as arguments, or into a file for --file")
	}
	return hosts, nil
}

// readHosts returns the text of a file, in UTF-8 or with the byte order mark of UTF-16; "" for no file.
func (s CLI) readHosts(ctx context.Context, file string) (text string, err error) {
	switch file {
	case "":
		return "", nil
	case "-":
		text, err = s.ReadInput(ctx, hostsFileMax)
	default:
		text, err = readHostsFile(file, hostsFileMax)
	}
	return textfile.Decode(text), err
}

func readHostsFile(file string, limit int64) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", api.Errorf(api.CodeInvalid, "read the host names: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(b)) > limit {
		err = api.Errorf(api.CodeInvalid, "%s is larger than %s; it should have only host names", file, api.Bytes(limit))
	}
	return string(b), err
}
