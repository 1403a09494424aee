package api

import (
	"cmp"
	"fmt"
	"time"
)

// Person is somebody who logs in through an OpenID Connect provider. Names and e-mail addresses change; these do not.
type Person struct {
	Issuer  string `json:"issuer,omitempty" since:"12"`
	Subject string `json:"subject,omitempty" since:"12"`
}

// PersonInfo is what the rack knows of a person.
type PersonInfo struct {
	Person
	// Name is the name of the person's token, and so the actor in the audit log.
	Name   string   `json:"name"`
	Groups []string `json:"groups,omitempty"`
	// Checked is when the provider last confirmed the person and the groups.
	Checked time.Time `json:"checked"`
	// Renews means that the rack can ask the provider again without the person.
	Renews bool `json:"renews,omitempty"`
	// Removed people cannot log in.
	Removed bool `json:"removed,omitempty"`
	// Token has the rights that Rules give. It is nil while the person is logged in nowhere.
	Token *Token   `json:"token,omitempty"`
	Rules []string `json:"rules,omitempty"`
}

// The hosts whose CI jobs can log in.
const (
	JobGitHub = "github"
	JobGitLab = "gitlab"
)

// Job is a CI job, as the ID token of its host describes it.
type Job struct {
	Host   string `json:"host,omitempty" since:"12"` // JobGitHub or JobGitLab
	Issuer string `json:"issuer,omitempty" since:"12"`
	// Repository is for people to read. Rules use RepositoryID, because another repository can get the name.
	Repository   string `json:"repository,omitempty" since:"12"`
	RepositoryID string `json:"repository_id,omitempty" since:"12"`
	Ref          string `json:"ref,omitempty" since:"12"` // "refs/heads/main"
	Commit       string `json:"commit,omitempty" since:"12"`
	// Run is the ID of the workflow run or the pipeline, and Part says which attempt or job of it this is.
	Run  string `json:"run,omitempty" since:"12"`
	Part string `json:"part,omitempty" since:"12"`
	// Event is what started the run, such as "push", and User is who did.
	Event       string `json:"event,omitempty" since:"12"`
	User        string `json:"user,omitempty" since:"12"`
	Environment string `json:"environment,omitempty" since:"12"`
	// Protected means that GitLab protects the ref.
	Protected bool `json:"protected,omitempty" since:"12"`
}

// String returns the repository, the commit and the run.
func (j Job) String() string {
	return fmt.Sprintf("%s, commit %s, run %s", j.Repository, j.Commit, j.Run)
}

// LoginProvider is the OpenID Connect provider through which people log in, without the secret of the client.
type LoginProvider struct {
	Issuer   string   `json:"issuer"`
	ClientID string   `json:"client_id"`
	Scopes   []string `json:"scopes,omitempty"`
	// GroupsClaim names the claim with a person's groups. Dots lead into objects.
	GroupsClaim string `json:"groups_claim,omitempty"`
	// Console is where browsers reach the console: "https://console.apps.example.com".
	Console string `json:"console"`
	// TrustEmail takes each address as verified. It is for a provider whose admins set them, and that does not say so.
	TrustEmail bool `json:"trust_email,omitempty" since:"13"`
	// Parameters are added to the address of the provider's page, as in a query: "prompt=consent&access_type=offline".
	Parameters string `json:"parameters,omitempty" since:"13"`
}

// RedirectURL returns the address to which the provider sends browsers back.
func (p LoginProvider) RedirectURL() string { return p.Console + "/console/login/callback" }

// LoginRule gives a role to the people or the CI jobs that it matches. It has one of Group, Domain, Subject and Jobs.
type LoginRule struct {
	Name    string   `json:"name"`
	Group   string   `json:"group,omitempty"`
	Domain  string   `json:"domain,omitempty"` // of a verified e-mail address
	Subject string   `json:"subject,omitempty"`
	Jobs    *JobRule `json:"jobs,omitempty"`

	Role string `json:"role"`
	// Without Apps and Teams, the role is for all apps.
	Apps  []AppName  `json:"apps,omitempty"`
	Teams []TeamName `json:"teams,omitempty"`
}

// Who describes whom a rule matches.
func (r LoginRule) Who() string {
	switch {
	case r.Jobs != nil:
		return r.Jobs.String()
	case r.Group != "":
		return "group " + r.Group
	case r.Domain != "":
		return "domain " + r.Domain
	}
	return "subject " + r.Subject
}

// JobRule says which CI jobs a rule matches.
type JobRule struct {
	Host         string `json:"host"`             // JobGitHub or JobGitLab
	Issuer       string `json:"issuer,omitempty"` // by default that of github.com or gitlab.com
	RepositoryID string `json:"repository_id"`
	// Refs are patterns of path.Match: "refs/heads/main", "refs/tags/v*".
	Refs []string `json:"refs"`
	// Events are by default a push, and a start by hand.
	Events      []string `json:"events,omitempty"`
	Environment string   `json:"environment,omitempty"` // "" matches all
	// Unprotected also matches the refs that GitLab does not protect.
	Unprotected bool `json:"unprotected,omitempty"`
}

// String describes the jobs.
func (j JobRule) String() string {
	text := fmt.Sprintf("%s repository %s, refs %s, events %s, environment %s", j.Host, j.RepositoryID, j.Refs, j.Events,
		cmp.Or(j.Environment, "any"))
	if j.Unprotected {
		text += ", also unprotected"
	}
	return text
}

// LoginSettings says how people and CI jobs log in to a rack, and who has.
type LoginSettings struct {
	Provider *LoginProvider `json:"provider,omitempty"`
	Rules    []LoginRule    `json:"rules"`
	People   []PersonInfo   `json:"people"`
	// Audience is what the ID token of a CI job must be made for.
	Audience string `json:"audience"`
}

// DeviceLogin is the wish of a CLI to be logged in.
type DeviceLogin struct {
	// From is what the CLI calls its user and computer. Nobody has checked it.
	From string `json:"from"`
	// Code is shown by the CLI and by the page, for the person to compare.
	Code    string    `json:"code"`
	Expires time.Time `json:"expires"`
	// URL is the page that approves it, and Request the part of it that names the login.
	URL     string `json:"url"`
	Request string `json:"request"`
	// Secret is the token of the CLI from the approval on. Only the CLI gets it.
	Secret string `json:"secret,omitempty"`
	// Approved means that a person has logged the CLI in.
	Approved bool `json:"approved,omitempty"`
}
