package logins

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"slipway/api"
	"slipway/raftstore/state"
)

// The limits of what is stored of a person or a job.
const (
	claimMax   = 255 // bytes
	groupsMax  = 1000
	groupsSize = 40 << 10 // bytes of all groups; 1,000 UUIDs fit
	nameMax    = 58       // leaves room for a number, within the limit for names of tokens
)

// claims are the payload of an ID token, or a user info.
type claims map[string]json.RawMessage

// text returns a claim that is a string, a number or a boolean; "" for all others.
func (c claims) text(name string) (text string) {
	raw := c[name]
	if json.Unmarshal(raw, &text) != nil && len(raw) > 0 && raw[0] != '{' && raw[0] != '[' {
		return string(raw)
	}
	return text
}

// find returns a claim, or nil. If none has the whole name, a dot in it leads into an object.
func (c claims) find(name string) json.RawMessage {
	if raw, ok := c[name]; ok {
		return raw
	}
	var inner claims
	if first, rest, ok := strings.Cut(name, "."); ok && json.Unmarshal(c[first], &inner) == nil {
		return inner.find(rest)
	}
	return nil
}

// with adds the claims that are missing. An address and the word that it is verified come from the same place.
func (c claims) with(more claims) claims {
	all := claims{}
	maps.Copy(all, more)
	if c["email"] != nil && c.text("email") != more.text("email") {
		delete(all, "email_verified")
	}
	maps.Copy(all, c)
	if c["email"] == nil {
		all["email_verified"] = more["email_verified"]
	}
	return all
}

// plain reports whether a text can be stored and shown as one short line.
func plain(text string) bool {
	return len(text) <= claimMax && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// person reads the claims of a person. A missing claim for groups means no groups.
func (c claims) person(p api.LoginProvider) (Answer, error) {
	a := Answer{Claims: state.Claims{Person: api.Person{Issuer: p.Issuer, Subject: c.text("sub")}}}
	if a.Claims.Subject == "" || !plain(a.Claims.Subject) {
		return Answer{}, api.Errorf(api.CodeDenied, "the provider has sent no valid subject")
	}
	var groups []string
	if raw := c.find(p.GroupsClaim); raw == nil && c.find("_claim_names."+p.GroupsClaim) != nil {
		return Answer{}, api.Errorf(api.CodeDenied, "the provider has sent a link instead of your groups, as Entra does "+
			"for many groups; ask its admin to send only the groups that are assigned to the application")
	} else if raw != nil && json.Unmarshal(raw, &groups) != nil {
		if groups = []string{""}; json.Unmarshal(raw, &groups[0]) != nil {
			return Answer{}, api.Errorf(api.CodeDenied, "the claim %q is no list of groups; ask an admin to choose another: "+
				"slipway rack logins provider set --groups-claim", p.GroupsClaim)
		}
	}
	if len(groups) > groupsMax || len(strings.Join(groups, "")) > groupsSize {
		return Answer{}, api.Errorf(api.CodeExhausted, "the provider has sent %d groups, the limit is %d with 40 KiB; "+
			"ask its admin to send only those that the rack needs", len(groups), groupsMax)
	}
	slices.Sort(groups)
	a.Claims.Groups = slices.DeleteFunc(slices.Compact(groups), func(g string) bool { return g == "" || !plain(g) })
	// Only a verified address may look like one in the audit log.
	a.Name = strings.ReplaceAll(cmp.Or(c.text("preferred_username"), c.text("nickname"), a.Claims.Subject), "@", "-")
	email := c.text("email")
	for _, name := range []string{email, c.text("preferred_username"), c.text("upn"), c.text("nickname")} {
		if name != "" && plain(name) && !slices.Contains(a.Claims.Names, name) {
			a.Claims.Names = append(a.Claims.Names, name)
		}
	}
	if at := strings.LastIndex(email, "@"); at > 0 && c.verified(p) && plain(email) {
		a.Name, a.Claims.Domain = email, lowerASCII(email[at+1:])
	}
	a.Name = strings.TrimLeft(notInNames.ReplaceAllString(a.Name, "-"), "._@+-")
	a.Name = cmp.Or(a.Name[:min(len(a.Name), nameMax)], "person")
	return a, nil
}

// verified reports whether the address is that of the person. A provider that denies it is believed in any case.
func (c claims) verified(p api.LoginProvider) bool {
	said := c.text("email_verified")
	return said == "true" || said == "" && p.TrustEmail
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9._@+-]+`)

// lowerASCII leaves other letters alone: the lower case of the sign for Kelvin is k.
func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return r
		}
		return unicode.ToLower(r)
	}, text)
}

// job reads the claims of a job. It does not use the subject, whose form the hosts change and let projects choose.
func (c claims) job(host, issuer string) (api.Job, error) {
	j := api.Job{Host: host, Issuer: issuer, Commit: c.text("sha"), Environment: c.text("environment")}
	if host == api.JobGitHub {
		j.Repository, j.RepositoryID, j.Ref = c.text("repository"), c.text("repository_id"), c.text("ref")
		j.Run, j.Part, j.Event, j.User = c.text("run_id"), c.text("run_attempt"), c.text("event_name"), c.text("actor")
	} else {
		j.Repository, j.RepositoryID = c.text("project_path"), c.text("project_id")
		j.Run, j.Part, j.Event = c.text("pipeline_id"), c.text("job_id"), c.text("pipeline_source")
		j.User, j.Protected = c.text("user_login"), c.text("ref_protected") == "true"
		j.Ref = map[string]string{"branch": "refs/heads/", "tag": "refs/tags/"}[c.text("ref_type")]
		if j.Ref != "" {
			j.Ref += c.text("ref")
		}
	}
	needed := []string{j.Repository, j.RepositoryID, j.Ref, j.Commit, j.Run, j.Event}
	if slices.Contains(needed, "") ||
		slices.ContainsFunc(append(needed, j.Part, j.User, j.Environment), func(s string) bool { return !plain(s) }) {
		return api.Job{}, api.Errorf(api.CodeDenied, "the ID token is not that of a job of %s: it needs a repository, a "+
			"ref, a commit, a run and an event, each a line of at most %d bytes", host, claimMax)
	}
	return j, nil
}
