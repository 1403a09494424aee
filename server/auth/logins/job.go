package logins

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// Audience returns what the ID tokens of jobs must be made for. No other rack or service accepts them.
func Audience(v *state.View) string { return "slipway:" + v.Rack().ClusterID }

// Job checks the ID token of a CI job. It asks only issuers that a rule names.
func (s *Issuers) Job(ctx context.Context, v *state.View, raw string) (api.Job, error) {
	issuer, ok := claimedIssuer(raw)
	if !ok {
		return api.Job{}, api.Errorf(api.CodeDenied, "this is no ID token: that is a JWT of at most %d bytes", TextMax)
	}
	for r := range v.LoginRules() {
		if r.Jobs == nil || r.Jobs.Issuer != issuer {
			continue
		}
		t, err := s.verify(ctx, issuer, Audience(v), raw)
		if err != nil {
			return api.Job{}, err
		}
		var all claims
		if err := t.Claims(&all); err != nil {
			return api.Job{}, api.Errorf(api.CodeDenied, "the ID token is not valid: %w", err)
		}
		return all.job(r.Jobs.Host, issuer)
	}
	return api.Job{}, api.Errorf(api.CodeDenied,
		"no rule of this rack is for jobs of the issuer %.200q; an admin sees the rules with: slipway rack logins rules", issuer)
}

// claimedIssuer returns who a token says has signed it.
func claimedIssuer(raw string) (string, bool) {
	if len(raw) > TextMax || strings.Count(raw, ".") != 2 {
		return "", false
	}
	var all claims
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(raw, ".")[1])
	if err != nil || json.Unmarshal(payload, &all) != nil {
		return "", false
	}
	return all.text("iss"), true
}

// JobToken returns the ID and the secret of the token of a job. They are the same at each login, so a job has one
// token however many commands it runs, and a renewal also keeps its open streams alive.
func JobToken(keys Keys, j api.Job) (id, secret string) {
	text, _ := json.Marshal(j) // it has only strings and a boolean
	return "job-" + keys.Digest(append([]byte("\x00login job id\x00"), text...))[:24],
		"slip_" + keys.Digest(append([]byte("\x00login job secret\x00"), text...))
}
