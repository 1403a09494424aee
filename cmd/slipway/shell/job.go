package shell

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
)

const (
	// jobRenewEvery is how often a job logs in again. Its token lasts 15 minutes, so several renewals may fail.
	jobRenewEvery = 2 * time.Minute
	jobLoginMax   = time.Minute
)

// inJob reports whether the environment asks to log in with the identity of a CI job.
func (s *Shell) inJob() bool {
	return s.Env["SLIPWAY_ID_TOKEN"] != "" || s.Env["SLIPWAY_AUDIENCE"] != ""
}

// logInJob returns the token of the CI job, and keeps it valid until the shell is closed.
func (s *Shell) logInJob(ctx context.Context, target client.Context) (string, error) {
	rack, err := client.Dial(ctx, target)
	if err != nil {
		return "", err
	}
	logIn := func(ctx context.Context) (client.Login, error) {
		ctx, cancel := context.WithTimeout(ctx, jobLoginMax)
		defer cancel()
		token, err := s.idToken(ctx)
		if err != nil {
			return client.Login{}, err
		}
		return rack.LogInJob(ctx, token)
	}
	login, err := logIn(ctx)
	if err != nil {
		_ = rack.Close() // the other error matters
		return "", fmt.Errorf("log in as this CI job: %w", err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	failed := make(chan error, 1)
	go func() { failed <- keepRenewing(ctx, logIn) }()
	s.endJob = func() {
		cancel()
		if err := <-failed; err != nil {
			fmt.Fprintf(s.Err, "WARNING: the last renewal of this job's login has failed: %s\n", OneLine(err.Error()))
		}
		_ = rack.Close() // nothing is on its way
	}
	return login.Secret, nil
}

// keepRenewing logs in again and again until ctx ends, and returns the error of the last time.
func keepRenewing(ctx context.Context, logIn func(context.Context) (client.Login, error)) (last error) {
	tick := time.NewTicker(jobRenewEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return last
		case <-tick.C:
			if _, err := logIn(ctx); ctx.Err() == nil {
				last = err
			}
		}
	}
}

// idToken returns an ID token of the job. GitLab gives one in a variable, and GitHub makes one on request. The workflow
// names the audience: a rack that could choose it could ask for a token that another service accepts.
func (s *Shell) idToken(ctx context.Context) (string, error) {
	if token := strings.TrimSpace(s.Env["SLIPWAY_ID_TOKEN"]); token != "" {
		return token, nil
	}
	at, err := url.Parse(s.Env["ACTIONS_ID_TOKEN_REQUEST_URL"])
	if err != nil || at.Host == "" {
		return "", Usage("SLIPWAY_AUDIENCE is set, but the job cannot get an ID token; in GitHub Actions, give it " +
			"`permissions: {id-token: write}`, and in GitLab, SLIPWAY_ID_TOKEN under `id_tokens`")
	}
	query := at.Query()
	query.Set("audience", strings.TrimSpace(s.Env["SLIPWAY_AUDIENCE"]))
	at.RawQuery = query.Encode()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return "", fmt.Errorf("ask GitHub for an ID token: %w", err)
	}
	r.Header.Set("Authorization", "Bearer "+s.Env["ACTIONS_ID_TOKEN_REQUEST_TOKEN"])
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", api.Errorf(api.CodeUnavailable, "ask GitHub for an ID token: %w; run the job again", err)
	}
	defer answer.Body.Close()
	var doc struct{ Value string }
	if err := json.NewDecoder(io.LimitReader(answer.Body, 1<<20)).Decode(&doc); err != nil || doc.Value == "" {
		return "", api.Errorf(api.CodeUnavailable, "GitHub has answered %q without an ID token; run the job again",
			answer.Status)
	}
	return doc.Value, nil
}
