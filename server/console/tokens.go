package console

import (
	"fmt"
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
	return &page{Title: "Tokens", Tab: "tokens", Parts: []part{{ID: "tokens", Data: data}}}, err
}

func askCreateToken(l *call) (*form, error) {
	return &form{
		Title: "Create a token", Label: "Create", Back: Path + "tokens", Tab: "tokens",
		Says: "Give each person and each job a token of its own. Its secret is shown once.",
		Fields: []field{
			{Name: "name", Label: "Name", Required: true, Help: "The audit log shows it."},
			{Name: "role", Label: "Role", Kind: "select", Options: []option{{api.RoleViewer, "viewer: reads, but no values"},
				{api.RoleProposer, "proposer: reads, and proposes changes"},
				{api.RoleDeployer, "deployer: changes apps"}, {api.RoleAdmin, "admin: changes everything"}}},
			{Name: "apps", Label: "Only for these apps", Help: "Separate them by spaces. Empty for all apps, unless you name teams."},
			{Name: "teams", Label: "And for the apps of these teams", Help: "It can also create apps in them."},
			{Name: "expires", Label: "It expires", Kind: "select", Options: lives, Value: "2160h"},
		},
		Command: "slipway tokens create NAME --role ROLE",
		do: func() (outcome, error) {
			life, err := l.span("expires")
			if err != nil {
				return outcome{}, err
			}
			t := client.NewToken{Name: l.field("name"), Role: l.field("role"), Life: life}
			for app := range strings.FieldsSeq(strings.ReplaceAll(l.field("apps"), ",", " ")) {
				t.Apps = append(t.Apps, api.AppName(app))
			}
			for team := range strings.FieldsSeq(strings.ReplaceAll(l.field("teams"), ",", " ")) {
				t.Teams = append(t.Teams, api.TeamName(team))
			}
			made, value, err := l.rack.CreateToken(l, t)
			return outcome{Title: "Token " + made.Name, Values: []secret{{"Secret", value}},
				Says: "Copy the secret now. The rack cannot show it again."}, err
		},
	}, nil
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
