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
		{Name: "name", Label: "Name", Required: true, Help: "This name appears in the audit log."},
		{Name: "role", Label: "Role", Kind: "select", Value: role, Options: []option{
			{api.RoleViewer, "viewer: read-only, no secrets"}, {api.RoleProposer, "proposer: can read and propose changes"},
			{api.RoleDeployer, "deployer: can deploy and change apps"}, {api.RoleTeamAdmin,
				"team-admin: can also manage gates and access"},
			{api.RoleAdmin, "admin: full access"}}},
		{Name: "apps", Label: "Limit to these apps",
			Help: "Separate names with spaces. Leave both apps and teams empty to allow all apps."},
		{Name: "teams", Label: "Limit to these teams", Help: "The token can access these teams' apps as well as any apps " +
			"listed above. If its role allows, it can also create apps in these teams."},
		{Name: "expires", Label: "Expires", Kind: "select", Options: lives, Value: life},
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
		Title: "Create a token", Label: "Create token", Back: Path + "tokens", Tab: "tokens",
		Says:   "Create a separate token for each script or CI job. The token's secret is shown only once.",
		Fields: tokenFields(api.RoleViewer, "2160h"), Command: "slipway rack tokens create NAME --role ROLE",
		do: func() (outcome, error) {
			t, err := l.newToken()
			if err != nil {
				return outcome{}, err
			}
			made, value, err := l.rack.CreateToken(l, t)
			return outcome{Title: "Token " + made.Name, Values: []secret{{"Secret", value}},
				Says: "Copy the secret now, because it will not be shown again."}, err
		},
	}, nil
}

func askInvite(l *call) (*form, error) {
	return &form{
		Title: "Invite a colleague", Label: "Create invitation link", Back: Path + "tokens", Tab: "tokens",
		Says: "You get a single-use link to send to your colleague. It signs them in to the console and shows the " +
			"command to log in with the CLI.",
		Fields: tokenFields(api.RoleDeployer, ""), Command: "slipway rack tokens invite NAME --role ROLE",
		do: func() (outcome, error) {
			t, err := l.newToken()
			if err != nil {
				return outcome{}, err
			}
			link, err := l.rack.Invite(l, t)
			info, _ := l.rackInfo() // without it, the address of this page will do
			at := cmp.Or(cmp.Or(info, &api.RackInfo{}).Console, "https://"+l.r.Host) + Path + "sign-in#" + link.Secret
			return outcome{Title: "Invitation for " + t.Name, Values: []secret{{"Link", at}},
					Says: "Send this link privately, because whoever opens it first gets the token. The link expires in seven days."},
				err
		},
	}, nil
}

// welcome returns what somebody sees who has accepted an invitation.
func (l *call) welcome(token string) outcome {
	o := outcome{Title: "Welcome, " + l.who.Name, To: Path, Next: "Go to apps", CLI: l.cliFiles(),
		Values: []secret{{"Your token", token}},
		Says: "Save your token in a password manager now. It is shown only once, and you will need it to sign in next " +
			"time."}
	line, err := l.loginLine(token)
	if err != nil {
		o.Warnings = []string{"Ask an admin for the CLI login command, which could not be created: " + err.Error()}
		return o
	}
	o.Values = append(o.Values, secret{"CLI login command", line})
	return o
}

// loginLine returns the command that logs a CLI in. A browser that talks to a server has found a name for it.
func (l *call) loginLine(token string) (string, error) {
	servers, err1 := l.rack.Servers(l)
	authorities, err2 := l.rack.Authorities(l)
	if err := firstError(err1, err2); err != nil || len(servers) == 0 || len(authorities) == 0 {
		return "", cmp.Or[error](err, api.Errorf(api.CodeUnavailable, "the rack did not report any servers"))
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
		Says: "The token stops working immediately, and browsers that signed in with it are signed out. This cannot be " +
			"undone.",
		Command: "slipway rack tokens remove " + t.Name,
		do: func() (outcome, error) {
			return said(fmt.Sprintf("Removed token %s.", t.Name), l.rack.DeleteToken(l, t.ID))
		},
	}
	if t.ID == l.who.ID {
		f.Warnings, f.Confirm = []string{"You are signed in with this token, so removing it will sign you out."}, t.Name
	}
	return f, nil
}
