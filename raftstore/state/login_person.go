package state

import (
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Claims are what the provider has said of a person. The server has checked the signature.
type Claims struct {
	api.Person
	Domain string   `json:",omitempty"` // of the e-mail address, in lower case, if that is verified
	Groups []string `json:",omitempty"`
	// Names are the address and the user name, also if nobody has verified them. They only ever refuse something.
	Names []string `json:",omitempty" since:"13"`
}

// Person is somebody who has logged in. A person has one token, whose secret nobody knows. Each browser and each CLI
// has a pass for it. So a change of rights holds everywhere at once.
type Person struct {
	Claims
	Name    string
	Checked time.Time // when the provider gave the claims
	Token   string    `json:",omitempty"` // "" while the person is logged in nowhere
	// Sealed is the refresh token of the provider, encrypted with the keyring; empty if there is none.
	Sealed  []byte `json:",omitempty"`
	Removed bool   `json:",omitempty"`
}

const (
	// ClaimsLife is how long the token of a person works after the provider has last confirmed the claims.
	ClaimsLife = 12 * time.Hour
	// DeviceLife is how long a person has to approve a device login.
	DeviceLife = 10 * time.Minute
	// personKept is how long a name stays with a person who does not log in: as long as the audit log has it.
	personKept = 400 * 24 * time.Hour
	peopleMax  = 10_000
)

// Commands about people.
type (
	// LogInPerson adds a pass for a person whom a rule matches. Name is a wish: the person keeps the first name, and gets
	// a number if it is taken. Token and Hash are for a new token, if the person needs one.
	LogInPerson struct {
		Claims Claims
		Name   string
		Sealed []byte `json:",omitempty"`
		Token  string
		Hash   []byte
		Pass   Pass
	}
	// RenewPerson stores the provider's answer to a refresh token. Checked is that of the person before the question.
	// Refused ends the person's logins, and Same confirms the stored claims. Without these and without Claims, only the
	// refresh token is replaced.
	RenewPerson struct {
		Person  api.Person
		Checked time.Time
		Claims  *Claims `json:",omitempty"`
		Sealed  []byte  `json:",omitempty"`
		Refused bool    `json:",omitempty"`
		Same    bool    `json:",omitempty"`
	}
	// RemovePerson ends the logins of a person, and refuses new ones. It also revokes the static token of that name and
	// those that the person has created, and takes back what they have proposed or approved. With Block, Name may be an
	// address that the rack does not know.
	RemovePerson struct {
		Name  string
		Block bool `json:",omitempty" since:"13"`
	}
	// AdmitPerson lets a person who was removed log in again.
	AdmitPerson struct{ Name string }
)

// Type names of the commands in the log.
func (LogInPerson) Type() string  { return "log_in_person" }
func (RenewPerson) Type() string  { return "renew_person" }
func (RemovePerson) Type() string { return "remove_person" }
func (AdmitPerson) Type() string  { return "admit_person" }

func personKey(p api.Person) string { return p.Issuer + " " + p.Subject }

// Person returns what the rack knows of a person.
func (v *View) Person(p api.Person) (*Person, bool) { return table.Get(v.people, personKey(p)) }

// People iterates over all who have logged in.
func (v *View) People() iter.Seq[*Person] { return table.Values(v.people, "") }

func (c *change) savePerson(p Person) { put(c, &c.people, personKey(p.Person), &p) }

// Approved reports whether the device login for a pass was approved, even if the pass has ended since.
func (v *View) Approved(pass string) bool {
	_, open := v.Pass(pass)
	_, recent := table.Get(v.devices, pass)
	return open || recent
}

// Check returns why Apply would refuse the login. Servers ask first, so that strangers write nothing into the log.
func (cmd LogInPerson) Check(v *View) *api.Error {
	p, known := v.Person(cmd.Claims.Person)
	blocked := v.blocked(append([]string{cmd.Name}, cmd.Claims.Names...))
	switch provider, ok := v.LoginProvider(); {
	case !ok || provider.Issuer != cmd.Claims.Issuer:
		return api.Errorf(api.CodeConflict, "the login provider of the rack has changed; log in again")
	case known && p.Removed:
		return api.Errorf(api.CodeDenied, "%s was removed from this rack; an admin can undo that: slipway rack logins admit %s",
			p.Name, p.Name)
	case blocked != "":
		return api.Errorf(api.CodeDenied, "%s was removed from this rack; an admin can undo that: slipway rack logins admit %[1]s",
			blocked)
	case len(v.rulesOf(&cmd.Claims)) == 0:
		return api.Errorf(api.CodeDenied, "no rule of this rack gives %s a role; ask an admin for one. "+
			"The provider sent the subject %q, the verified domain %q and the groups %q", cmd.Name, cmd.Claims.Subject,
			cmd.Claims.Domain, cmd.Claims.Groups[:min(len(cmd.Claims.Groups), 20)])
	case !known && table.Len(v.people) >= peopleMax:
		return api.Errorf(api.CodeExhausted, "the rack knows %d people, the limit; ask an admin for a token", peopleMax)
	case v.Approved(cmd.Pass.ID):
		return api.Errorf(api.CodeConflict, "this login was approved already; for another one, run: slipway login")
	}
	return nil
}

func (v *View) rulesOf(p *Claims) []*LoginRule {
	return v.rulesFor(func(r *LoginRule) bool { return r.matchesPerson(p) })
}

// NameOf returns the name that the login gives to the person.
func (cmd LogInPerson) NameOf(v *View) string {
	who, base := cmd.Claims.Person, cmd.Name
	if p, ok := v.Person(who); ok {
		base = p.Name
	}
	taken := map[string]bool{"rack": true}
	for t := range v.Tokens() {
		if t.Person == nil || *t.Person != who {
			taken[strings.ToLower(t.Name)] = true
		}
	}
	for p := range v.People() {
		if p.Person != who {
			taken[strings.ToLower(p.Name)] = true
		}
	}
	name := base
	for n := 2; taken[strings.ToLower(name)]; n++ {
		name = base + "-" + strconv.Itoa(n)
	}
	return name
}

func (cmd LogInPerson) apply(c *change) *api.Error {
	if cmd.Name == "" || cmd.Token == "" || len(cmd.Hash) == 0 || cmd.Pass.ID == "" {
		return api.Errorf(api.CodeInvalid, "a login needs a name, a token and a pass")
	}
	if err := cmd.Check(&c.View); err != nil {
		return err
	}
	p := Person{Claims: cmd.Claims, Name: cmd.NameOf(&c.View), Checked: c.at, Sealed: cmd.Sealed}
	t := c.grant(c.rulesOf(&p.Claims))
	t.ID, t.Name, t.Hash, t.Created, t.Person = cmd.Token, p.Name, cmd.Hash, c.at, &cmd.Claims.Person
	if old, ok := c.Person(p.Person); ok {
		if kept, ok := c.Token(old.Token); ok && c.at.Before(kept.Expires) {
			t = *kept
			if len(p.Sealed) == 0 { // some providers give one only at the first login
				p.Sealed = old.Sealed
			}
		} else {
			c.logOut(*old, "all logins have ended")
		}
	}
	p.Token, t.Expires = t.ID, c.at.Add(ClaimsLife)
	c.regrant(p, t)
	pass := cmd.Pass
	pass.Token = t.ID
	if pass.Device != "" {
		put(c, &c.devices, pass.ID, new(c.at))
	}
	stored, _ := c.Token(t.ID)
	c.event("login.person", "", p.Name, "subject "+p.Subject+" of "+p.Issuer+": "+tokenSummary(stored))
	return c.changePasses(OpenPass{Pass: pass})
}

func (cmd RenewPerson) apply(c *change) *api.Error {
	stored, ok := c.Person(cmd.Person)
	if !ok || !stored.Checked.Equal(cmd.Checked) || cmd.Claims != nil && cmd.Claims.Person != cmd.Person {
		return api.Errorf(api.CodeConflict, "the person has logged in since")
	}
	p := *stored
	t, ok := c.Token(p.Token)
	if len(cmd.Sealed) > 0 {
		p.Sealed = cmd.Sealed
	}
	if cmd.Same {
		cmd.Claims = &stored.Claims
	}
	switch {
	case !ok || !c.at.Before(t.Expires):
		c.logOut(p, "all logins have ended")
	case cmd.Refused:
		c.logOut(p, "the provider does not renew the login")
	case cmd.Claims == nil:
		c.savePerson(p)
	default:
		renewed := *t
		p.Claims, p.Checked, renewed.Expires = *cmd.Claims, c.at, c.at.Add(ClaimsLife)
		c.regrant(p, renewed)
	}
	return nil
}

// regrant stores a person, and the token with the rights that the rules give now. If they give none, the logins end.
func (c *change) regrant(p Person, t Token) {
	rules := c.rulesOf(&p.Claims)
	if len(rules) == 0 {
		c.logOut(p, "no rule gives a role any more")
		return
	}
	before := tokenSummary(&t)
	t.take(c.grant(rules))
	if after := tokenSummary(&t); after != before {
		c.event("login.changed", "", p.Name, after)
	}
	c.savePerson(p)
	c.saveToken(t)
}

// logOut stores a person without the token, its passes and the refresh token.
func (c *change) logOut(p Person, why string) {
	for _, pass := range slices.Collect(c.Passes()) {
		if pass.Token == p.Token {
			c.erasePass(pass.ID)
		}
	}
	if t, ok := c.Token(p.Token); ok {
		c.eraseToken(t)
		c.event("login.ended", "", p.Name, why)
	}
	p.Token, p.Sealed = "", nil
	c.savePerson(p)
}

// personNamed returns a copy of the person with a name.
func (v *View) personNamed(name string) (Person, *api.Error) {
	var known []string
	for p := range v.People() {
		if p.Name == name {
			return *p, nil
		}
		known = append(known, p.Name)
	}
	return Person{}, api.NotFoundSee("person", name, known, "slipway rack logins")
}
