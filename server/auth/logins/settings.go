package logins

import (
	"cmp"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
)

// listMax limits each list of a rule or a provider.
const listMax = 100

// secure reports whether nobody on the way can read or change a request to an address.
func secure(at *url.URL) bool {
	ip, err := netip.ParseAddr(at.Hostname())
	return at.Scheme == "https" && at.Host != "" || at.Scheme == "http" && err == nil && ip.IsLoopback()
}

func checkAddress(what, address string) error {
	if at, err := url.Parse(address); err != nil || !secure(at) || at.User != nil || at.Fragment != "" || !plain(address) {
		return api.Errorf(api.CodeInvalid, "the %s %.200q is no address that begins with https://", what, address)
	}
	return nil
}

func plainList(list []string) bool {
	return len(list) <= listMax && !slices.ContainsFunc(list, func(s string) bool { return s == "" || !plain(s) })
}

// Provider checks the settings of a provider, and returns them with their defaults.
func Provider(p api.LoginProvider, secret string) (api.LoginProvider, error) {
	p.GroupsClaim = cmp.Or(p.GroupsClaim, "groups")
	if len(p.Scopes) == 0 {
		p.Scopes = []string{"openid", "profile", "email"}
	} else if !slices.Contains(p.Scopes, "openid") {
		p.Scopes = append([]string{"openid"}, p.Scopes...)
	}
	if err := checkAddress("issuer", p.Issuer); err != nil {
		return p, err
	}
	at, err := url.Parse(p.Console)
	if err != nil || at.Scheme != "https" || at.Host == "" || at.User != nil || !plain(p.Console) ||
		!slices.Contains([]string{"", "/", "/console", "/console/"}, at.RequestURI()) {
		return p, api.Errorf(api.CodeInvalid,
			"the console %.200q is no address such as https://console.apps.example.com", p.Console)
	}
	p.Console = "https://" + strings.TrimSuffix(strings.ToLower(at.Host), ":443")
	if !plainList(p.Scopes) || !plainList([]string{p.ClientID, p.GroupsClaim}) || secret == "" || len(secret) > TextMax {
		return p, api.Errorf(api.CodeInvalid, "a provider needs the ID and the secret of a client; the ID, each scope "+
			"and the claim for groups are a line of at most %d bytes", claimMax)
	}
	return p, checkParameters(p.Parameters)
}

// checkParameters refuses the parameters of the provider's page that the rack sets itself, or that would replace those.
func checkParameters(query string) error {
	more, err := url.ParseQuery(query)
	if err != nil || !plain(query) || more.Has("") {
		return api.Errorf(api.CodeInvalid, "the parameters %.100q are not like prompt=consent, in at most %d bytes", query,
			claimMax)
	}
	for _, own := range []string{"client_id", "code_challenge", "code_challenge_method", "nonce", "redirect_uri",
		"request", "request_uri", "response_mode", "response_type", "scope", "state"} {
		if more.Has(own) {
			return api.Errorf(api.CodeInvalid, "the rack decides the parameter %s itself; leave it out", own)
		}
	}
	return nil
}

// Rule checks a rule, and returns it with its defaults.
func Rule(r api.LoginRule) (api.LoginRule, error) {
	if err := api.CheckName("login rule", r.Name); err != nil {
		return r, err
	}
	invalid := func(why string) (api.LoginRule, error) {
		return r, api.Errorf(api.CodeInvalid, "login rule %s: %s", r.Name, why)
	}
	r.Domain = lowerASCII(strings.TrimPrefix(r.Domain, "@"))
	who := slices.DeleteFunc([]string{r.Group, r.Domain, r.Subject}, func(s string) bool { return s == "" })
	r.Apps = slices.Compact(slices.Sorted(slices.Values(r.Apps)))
	r.Teams = slices.Compact(slices.Sorted(slices.Values(r.Teams)))
	switch limited := len(r.Apps)+len(r.Teams) > 0; {
	case len(who) > 1 || (len(who) == 1) == (r.Jobs != nil):
		return invalid("it must name exactly one group, domain, subject or repository")
	case !plainList(who):
		return invalid("a group, a domain or a subject is a line of at most 255 bytes")
	case !api.UserRole(r.Role):
		return invalid("its role is none of a token; see: slipway rack logins rules set --help")
	case r.Role == api.RoleAdmin && (limited || r.Jobs != nil):
		return invalid("the role admin is for people, and for the whole rack; use the role deployer, or team-admin")
	case r.Role == api.RoleTeamAdmin && (len(r.Teams) == 0 || len(r.Apps) > 0 || r.Jobs != nil):
		return invalid("the role team-admin is for people, and for teams; name one with --team, and no app")
	case len(r.Apps) > listMax || len(r.Teams) > listMax:
		return invalid("it can have at most 100 apps, and as many teams")
	case r.Jobs == nil:
		return r, nil
	}
	jobs, why := jobRule(*r.Jobs)
	if why != "" {
		return invalid(why)
	}
	r.Jobs = &jobs
	return r, checkAddress("issuer", jobs.Issuer)
}

var number = regexp.MustCompile(`^[1-9][0-9]{0,18}$`)

// jobRule returns a rule for jobs with its defaults, or why it is not valid.
func jobRule(j api.JobRule) (_ api.JobRule, why string) {
	issuer, events := "https://token.actions.githubusercontent.com", []string{"push", "workflow_dispatch"}
	if j.Host == api.JobGitLab {
		issuer, events = "https://gitlab.com", []string{"push", "web"}
	}
	j.Issuer = cmp.Or(j.Issuer, issuer)
	if len(j.Events) == 0 {
		j.Events = events
	}
	wrongRef := func(ref string) bool {
		_, err := path.Match(ref, "")
		return err != nil || !strings.HasPrefix(ref, "refs/")
	}
	switch {
	case j.Host != api.JobGitHub && j.Host != api.JobGitLab:
		return j, "jobs are those of github or gitlab"
	case !number.MatchString(j.RepositoryID):
		return j, "it must name the repository by its numeric ID, because another repository can get its name"
	case len(j.Refs) == 0 || !plainList(j.Refs) || slices.ContainsFunc(j.Refs, wrongRef):
		return j, "it needs 1 to 100 branches, tags or refs, such as refs/heads/main or refs/tags/v*"
	case !plainList(j.Events) || !plain(j.Environment):
		return j, "an event or an environment is a line of at most 255 bytes"
	case slices.Contains(j.Events, "pull_request_target"):
		return j, "strangers can start pull_request_target, and it has the ref of the base branch; use another event"
	case j.Unprotected && j.Host != api.JobGitLab:
		return j, "only the rules for GitLab ask whether a ref is protected"
	}
	return j, ""
}
