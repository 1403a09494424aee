package state

import (
	"slices"
	"time"

	"slipway/api"
)

const (
	// JobLife is how long the token of a CI job works after its last login.
	JobLife = 15 * time.Minute
	// jobsMax limits the tokens that the jobs of one repository have at once.
	jobsMax = 500
)

// LogInJob gives a token to a job that a rule matches, or extends the one that it has. The server has checked the
// signature of its host.
type LogInJob struct {
	Job   api.Job
	Token string
	Hash  []byte
}

// Type is the name of the command in the log.
func (LogInJob) Type() string { return "log_in_job" }

func (v *View) rulesOfJob(j *api.Job) []*LoginRule {
	return v.rulesFor(func(r *LoginRule) bool { return r.matchesJob(j) })
}

// Check returns why Apply would refuse the login. Servers ask first, so that strangers write nothing into the log.
func (cmd LogInJob) Check(v *View) *api.Error {
	j, others := &cmd.Job, 0
	if len(v.rulesOfJob(j)) == 0 {
		unprotected := ""
		if j.Host == api.JobGitLab && !j.Protected {
			unprotected = " (not protected)"
		}
		return api.Errorf(api.CodeDenied, "no rule of this rack is for this job: repository %q with the ID %q, ref %q%s, "+
			"event %q, environment %q; an admin sees the rules with: slipway rack logins rules",
			j.Repository, j.RepositoryID, j.Ref, unprotected, j.Event, j.Environment)
	}
	for t := range v.Tokens() {
		if t.Job != nil && t.ID != cmd.Token && t.Job.Issuer == j.Issuer && t.Job.RepositoryID == j.RepositoryID {
			others++
		}
	}
	if others >= jobsMax {
		return api.Errorf(api.CodeExhausted, "%d jobs of repository %q are logged in, the limit; try again in %s", jobsMax,
			j.Repository, JobLife)
	}
	return nil
}

// NameOf returns the name of the token, if Check allows the login. No static token can have it. All runs share it, so
// that they displace only each other in the audit log.
func (cmd LogInJob) NameOf(v *View) string { return "ci:" + v.grant(v.rulesOfJob(&cmd.Job)).Rules[0] }

func (cmd LogInJob) apply(c *change) *api.Error {
	if old, ok := c.Token(cmd.Token); cmd.Token == "" || len(cmd.Hash) == 0 || ok && old.Job == nil {
		return api.Errorf(api.CodeInvalid, "the login of a job needs a token of its own")
	}
	if err := cmd.Check(&c.View); err != nil {
		return err
	}
	t := c.grant(c.rulesOfJob(&cmd.Job))
	t.ID, t.Name, t.Hash, t.Job = cmd.Token, cmd.NameOf(&c.View), cmd.Hash, &cmd.Job
	t.Created, t.Expires = c.at, c.at.Add(JobLife)
	t.Narrowed = int(c.index) // the job may have had this secret before, with the rights of a rule that is gone
	old, known := c.Token(t.ID)
	if known && t.covers(old) {
		t.Created, t.Narrowed = old.Created, old.Narrowed
	}
	if !known || !slices.Equal(old.Rules, t.Rules) {
		c.event("login.job", "", t.Name, cmd.Job.String()+", "+cmd.Job.Event+" on "+cmd.Job.Ref+" by "+cmd.Job.User+": "+
			tokenSummary(&t))
	}
	c.saveToken(t)
	return nil
}
