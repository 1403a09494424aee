package state

import (
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// blockOf returns who stands for an address that may not log in, and never has. No provider has an empty issuer.
func blockOf(address string) api.Person { return api.Person{Subject: strings.ToLower(address)} }

// blocked returns the one of some names that may not log in; "" for none.
func (v *View) blocked(names []string) string {
	for _, name := range names {
		if p, ok := v.Person(blockOf(name)); ok {
			return p.Name
		}
	}
	return ""
}

// knownTo returns the static tokens whose secrets somebody knows.
func (v *View) knownTo(name string) (all []*Token) {
	for t := range v.Tokens() {
		if api.UserRole(t.Role) && t.Person == nil && t.Job == nil && (t.Name == name || t.Creator == name) {
			all = append(all, t)
		}
	}
	return all
}

// personCalled is personNamed, and also finds the only person who has given the name as an address or a user name.
func (v *View) personCalled(name string) (Person, *api.Error) {
	named, missing := v.personNamed(name)
	var found []*Person
	for p := range v.People() {
		if missing != nil && slices.ContainsFunc(p.Names, func(one string) bool { return strings.EqualFold(one, name) }) {
			found = append(found, p)
		}
	}
	if len(found) == 1 {
		return *found[0], nil
	}
	return named, missing
}

func (cmd RemovePerson) apply(c *change) *api.Error {
	var tokens []*Token
	if !c.older().removalLeavesTokens() {
		tokens = c.knownTo(cmd.Name)
	}
	p, missing := c.personCalled(cmd.Name)
	if missing != nil && cmd.Block {
		p, missing = Person{Claims: Claims{Person: blockOf(cmd.Name)}, Name: cmd.Name}, nil
	}
	if missing != nil && len(tokens) == 0 {
		return missing
	}
	c.event("login.person-removed", "", cmd.Name, "")
	names := []string{cmd.Name, p.Name}
	if missing == nil {
		p.Removed = true
		c.logOut(p, "the person was removed")
	}
	for _, t := range tokens {
		if err := c.deleteToken(t.ID); err != nil {
			return err
		}
		names = append(names, t.Name)
	}
	if !c.older().removalLeavesTokens() {
		c.takeBack(names)
	}
	return nil
}

// takeBack rejects the waiting proposals of some authors, and opens those again that they have approved.
func (c *change) takeBack(names []string) {
	for _, stored := range slices.Collect(c.ProposalsWaiting()) {
		switch p := *stored; {
		case slices.Contains(names, p.Author):
			c.endProposal(p, api.ProposalRejected, p.Author+" was removed from the rack")
		case p.Approver != "" && slices.Contains(names, p.Approver):
			c.event("proposal.unapproved", p.App, string(p.ID), p.Approver+" was removed from the rack")
			p.Approver, p.Approved, p.Backup = "", time.Time{}, ""
			c.saveProposal(p)
			c.noteProposal(&p)
		}
	}
}

func (cmd AdmitPerson) apply(c *change) *api.Error {
	p, err := c.personCalled(cmd.Name)
	if err != nil {
		return err
	}
	p.Removed = false
	c.savePerson(p)
	if p.Issuer == "" {
		drop(c, &c.people, personKey(p.Person))
	}
	c.event("login.person-admitted", "", p.Name, "")
	return nil
}
