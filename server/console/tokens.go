package console

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// tokensPage is the data of the page with the tokens.
type tokensPage struct {
	Tokens []api.Token
	Own    string // the ID of the caller's
	Now    time.Time
}

// showTokens lists the tokens of people and jobs.
func showTokens(l *call) (*page, error) {
	all, err := l.rack.Tokens(l)
	all = slices.DeleteFunc(all, func(t api.Token) bool { return !api.UserRole(t.Role) })
	data := tokensPage{all, l.who.ID, l.now}
	return &page{Title: "People and tokens", Tab: "tokens", Parts: []part{{ID: "tokens", Data: data}}}, err
}

// tokenFields returns the fields that describe a token.
func tokenFields(role, life string) []field {
	return []field{
		{Name: "name", Label: "Name", Required: true, Help: "The audit log shows it."},
		{Name: "role", Label: "Role", Kind: "select", Value: role, Options: []option{
			{api.RoleViewer, "viewer: reads, but no values"}, {api.RoleProposer, "proposer: reads, and proposes changes"},
			{api.RoleDeployer, "deployer: changes apps"}, {api.RoleTeamAdmin, "team-admin: also sets gates, and gives access"},
			{api.RoleAdmin, "admin: changes everything"}}},
		{Name: "apps", Label: "Only for these apps", Help: "Separate them by spaces. Empty for all apps, unless you name teams."},
		{Name: "teams", Label: "And for the apps of these teams", Help: "It can also create apps in them."},
		{Name: "expires", Label: "It expires", Kind: "select", Options: lives, Value: life},
	}
}

// newToken returns the token that these fields describe.
func (l *call) newToken() (client.NewToken, error) {
	life, err := l.span("expires")
	t := client.NewToken{Name: l.field("name"), Role: l.field("role"), Life: life}
	for app := range strings.FieldsSeq(strings.ReplaceAll(l.field("apps"), ",", " ")) {
		t.Apps = append(t.Apps, api.AppName(app))
	}
	for team := range strings.FieldsSeq(strings.ReplaceAll(l.field("teams"), ",", " ")) {
		t.Teams = append(t.Teams, api.TeamName(team))
	}
	return t, err
}

func askCreateToken(l *call) (*form, error) {
	return &form{
		Title: "Create a token", Label: "Create", Back: Path + "tokens", Tab: "tokens",
		Says:   "Give each job a token of its own. Its secret is shown once.",
		Fields: tokenFields(api.RoleViewer, "2160h"), Command: "slipway tokens create NAME --role ROLE",
		do: func() (outcome, error) {
			t, err := l.newToken()
			if err != nil {
				return outcome{}, err
			}
			made, value, err := l.rack.CreateToken(l, t)
			return outcome{Title: "Token " + made.Name, Values: []secret{{"Secret", value}},
				Says: "Copy the secret now. The rack cannot show it again."}, err
		},
	}, nil
}

func askInvite(l *call) (*form, error) {
	return &form{
		Title: "Invite a colleague", Label: "Make the link", Back: Path + "tokens", Tab: "tokens",
		Says:   "You get a link that works once. It opens the console, and shows a line that logs the CLI in.",
		Fields: tokenFields(api.RoleDeployer, ""), Command: "slipway tokens invite NAME --role ROLE",
		do: func() (outcome, error) {
			t, err := l.newToken()
			if err != nil {
				return outcome{}, err
			}
			link, err := l.rack.Invite(l, t)
			info, _ := l.rackInfo() // without it, the address of this page will do
			at := cmp.Or(cmp.Or(info, &api.RackInfo{}).Console, "https://"+l.r.Host) + Path + "sign-in#" + link.Secret
			return outcome{Title: "Invitation for " + t.Name, Values: []secret{{"Link", at}},
				Says: "Send it only to this person: whoever opens it first gets the token. It works for seven days."}, err
		},
	}, nil
}

// welcome returns what somebody sees who has accepted an invitation.
func (l *call) welcome(token string) outcome {
	o := outcome{Title: "Welcome, " + l.who.Name, To: Path, Next: "Go to the apps", CLI: l.cliFiles(),
		Values: []secret{{"Your token", token}},
		Says:   "Keep your token in your password manager now: you see it only once, and it signs you in next time."}
	line, err := l.loginLine(token)
	if err != nil {
		o.Warnings = []string{"Ask an admin how to log the CLI in: " + err.Error()}
		return o
	}
	o.Values = append(o.Values, secret{"To log the CLI in", line})
	return o
}

// loginLine returns the command that logs a CLI in. A browser that talks to a server has found a name for it.
func (l *call) loginLine(token string) (string, error) {
	servers, err1 := l.rack.Servers(l)
	authorities, err2 := l.rack.Authorities(l)
	if err := firstError(err1, err2); err != nil || len(servers) == 0 || len(authorities) == 0 {
		return "", cmp.Or[error](err, api.Errorf(api.CodeUnavailable, "the rack has told no server"))
	}
	addr := servers[0].Addr
	host, port, err := net.SplitHostPort(l.r.Host)
	for _, s := range servers {
		_, own, _ := net.SplitHostPort(s.Addr) // servers have checked their addresses
		if err == nil && strings.HasSuffix(s.Registry, ":"+port) && l.r.Header.Get("X-Forwarded-For") == "" {
			addr = net.JoinHostPort(host, own)
		}
	}
	return fmt.Sprintf("slipway login %s --ca sha256:%s --token %s", addr, authorities[0].Fingerprint, token), nil
}

func askRemoveToken(l *call) (*form, error) {
	all, err1 := l.rack.Tokens(l)
	t, err2 := find(all, "token", l.query("id"), func(t *api.Token) string { return t.ID })
	if err := firstError(err1, err2); err != nil {
		return nil, err
	}
	f := &form{
		Title: "Remove token " + t.Name, Label: "Remove", Danger: true, Back: Path + "tokens", Tab: "tokens",
		Says:    "It stops working at once, and its browsers are signed out. This cannot be undone.",
		Command: "slipway tokens remove " + t.Name,
		do: func() (outcome, error) {
			return said(fmt.Sprintf("Removed token %s.", t.Name), l.rack.DeleteToken(l, t.ID))
		},
	}
	if t.ID == l.who.ID {
		f.Warnings, f.Confirm = []string{"You have signed in with this token."}, t.Name
	}
	return f, nil
}
