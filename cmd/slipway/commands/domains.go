package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/cmd/slipway/shell"
)

func (s CLI) domainsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "domains", Short: "Manage apps' custom domains", Run: s.OnRack(s.listDomains),
		Long: "List the domains that apps are served on. For each domain, you see where its\n" +
			"DNS record points and which certificate it has. If a domain does not point to\n" +
			"the rack, you also see the DNS record to create. Pass -a to list only one app's\n" +
			"domains.\n\n" +
			"The list includes the domains in manifests (under `domain`), the domains added\n" +
			"with `slipway domains add`, and each service's address under the rack's domain.\n" +
			"Admins also see domains that point to the rack but belong to no app.\n\n" +
			"A domain belongs to the first app that claims it, until that app drops the\n" +
			"domain or is deleted.",
		Example: "  slipway domains\n  slipway domains -a shop\n  slipway domains move www.example.com new-shop",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list [HOST...]", Short: "List domains", Args: cobra.ArbitraryArgs, Run: s.OnRack(s.listDomains),
			Long: "List domains, with the app that each one belongs to and since when. Pass host\n" +
				"names to list only those.",
			Example: "  slipway domains list\n  slipway domains list shop.customer.example",
		}),
		s.addDomainsCommand(), s.removeDomainsCommand(),
		s.NewCommand(shell.Command{
			Use: "move HOST APP", Short: "Move a domain to another app", Args: shell.Between(2, 2),
			Long: "Move a domain to another app without downtime. The move takes effect as soon as\n" +
				"APP claims the domain, either under `domain` in its active release or with\n" +
				"`slipway domains add`. Until then, the current app keeps serving the domain.\n\n" +
				"To cancel a pending move, move the domain back to the app that currently has\n" +
				"it.",
			Example: "  slipway domains move www.example.com new-shop",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				return s.moveDomain(ctx, c, c.Args[0], api.AppName(c.Args[1]))
			}),
		}),
	)
	return c
}

// listDomains lists some host names, or all.
func (s CLI) listDomains(ctx context.Context, c shell.Call) (err error) {
	var domains []api.Domain
	if len(c.Args) > 0 {
		domains, err = c.Rack.FindDomains(ctx, api.AppName(s.AppFlag), c.Args...)
	} else {
		domains, err = c.Rack.CheckDomains(ctx, api.AppName(s.AppFlag))
	}
	if err != nil {
		return err
	}
	return s.Print(domains, func() error { return s.printDomains(domains) })
}

// printDomains prints host names with their paths, and the DNS records that they lack.
func (s CLI) printDomains(domains []api.Domain) error {
	head := []string{"HOST", "APP", "SERVICE", "SINCE", "NOTE"}
	resolved := slices.ContainsFunc(domains, func(d api.Domain) bool { return d.DNS != nil })
	if resolved {
		head = append(head, "LEADS TO", "CERTIFICATE")
	}
	var rows, records [][]string
	for _, d := range domains {
		row := []string{hostname.Show(d.Host), string(d.App), string(d.Service), s.Ago(d.Since), remark(d)}
		if resolved {
			row = append(row, leadsTo(d.DNS), s.certificateOf(d))
		}
		rows = append(rows, row)
		for _, p := range d.Paths {
			below := make([]string, len(head))
			below[0], below[1], below[2] = row[0]+p.Path, row[1], string(p.Service)
			rows = append(rows, below)
		}
		if d.DNS != nil {
			for _, r := range d.DNS.Records {
				records = append(records, []string{r.Name, r.Type, r.Value})
			}
		}
	}
	if err := s.Table(head, rows); err != nil {
		return err
	}
	if i := slices.IndexFunc(domains, func(d api.Domain) bool { return d.DNS != nil && d.DNS.Problem != "" }); i >= 0 {
		s.Say("note: %s", domains[i].DNS.Problem) // the others mostly have the same cause
	}
	s.sayDomainNotes(domains)
	if len(records) == 0 {
		return nil
	}
	slices.SortFunc(records, slices.Compare)
	if err := s.Println("\nSet these DNS records, and remove others for the same names:"); err != nil {
		return err
	}
	return s.Table([]string{"NAME", "TYPE", "VALUE"}, slices.CompactFunc(records, slices.Equal))
}

// sayDomainNotes prints why the rack did not answer at the first few names.
func (s CLI) sayDomainNotes(domains []api.Domain) {
	const notesMax = 5
	noted := slices.DeleteFunc(slices.Clone(domains), func(d api.Domain) bool { return d.DNS == nil || d.DNS.Note == "" })
	for _, d := range noted[:min(notesMax, len(noted))] {
		s.Say("note: %s: %s", hostname.Show(d.Host), d.DNS.Note)
	}
	if more := len(noted) - notesMax; more > 0 {
		s.Say("note: there are notes for %s; see: slipway domains list HOST", shell.Count(more, "more domain"))
	}
}

// leadsTo says where a host name leads.
func leadsTo(dns *api.DomainDNS) string {
	switch {
	case dns == nil:
		return "not looked up"
	case dns.Problem != "":
		return "not known"
	case dns.Here && len(dns.Through) > 0:
		return "this rack, through " + strings.Join(dns.Through, ", ")
	case dns.Here:
		return "this rack"
	case len(dns.Leads) == 0:
		return "nowhere"
	}
	return strings.Join(dns.Leads, ", ")
}

// certificateOf returns the status of the certificate for a domain. Without one from another CA, it has one of the
// rack's own.
func (s CLI) certificateOf(d api.Domain) string {
	if d.Certificate == nil {
		return "signed by the rack's own CA"
	}
	return certificateText(d.Certificate, s.Now())
}

// remark returns a note about a domain, or "".
func remark(d api.Domain) string {
	switch {
	case d.Problem != "":
		return d.Problem
	case d.To != "":
		return fmt.Sprintf("moves to %s when that app deploys it", d.To)
	case len(d.Others) > 0:
		return fmt.Sprintf("also wanted by %s", d.Others[0])
	case d.RedirectTo != "":
		return "redirects to " + hostname.Show(d.RedirectTo)
	case d.App == "":
		return "belongs to no app; remove its DNS record"
	case d.Added:
		return "added"
	case d.Service == "" && len(d.Paths) > 0:
		return "only its paths answer"
	}
	return ""
}

func (s CLI) moveDomain(ctx context.Context, c shell.Call, host string, app api.AppName) error {
	var d api.Domain
	what := fmt.Sprintf("Moving %s to %s", shell.OneLine(host), shell.OneLine(string(app)))
	err := s.Step(what, func() (_ string, err error) {
		d, err = c.Rack.MoveDomain(ctx, host, app)
		return "", err
	})
	if err != nil {
		return err
	}
	return s.Print(d, func() error {
		if d.To == "" {
			return s.Println(fmt.Sprintf("%s answers at %s", d.App, d.Host))
		}
		return s.Println(fmt.Sprintf("%s moves to %s when a release of %s with this name under domain: is active; next: slipway deploy -a %s", d.Host, d.To, d.To, d.To))
	})
}
