package build

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"slipway/api"
)

// forMirror returns the image that a service names, and the job with the service's own logins before those of the rack.
func (job *Job) forMirror(name api.ServiceName) (as *Job, image string) {
	s := job.service(name)
	var own []api.RegistryLogin
	for _, l := range s.PullLogins {
		password := job.Build.Args[l.Variable]
		if password == "" {
			job.Log("stderr", fmt.Sprintf("warning: service %s has no password for %s; run: slipway env set %s=...",
				name, l.Server, l.Variable))
			continue
		}
		own = append(own, api.RegistryLogin{Server: l.Server, Username: l.Username, Password: password})
	}
	as = new(*job)
	as.Build.Registries = slices.Concat(own, job.Build.Registries)
	return as, s.Image
}

// externalTransport is the transport for registries outside the rack.
type externalTransport struct {
	http.RoundTripper

	logins []api.RegistryLogin
}

// RoundTrip implements http.RoundTripper. It refuses to send a login without TLS.
func (f externalTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" && req.Header.Get("Authorization") != "" {
		return nil, api.Errorf(api.CodeInvalid, "%s does not speak https, and gets no login", req.URL.Host)
	}
	return f.RoundTripper.RoundTrip(req)
}

// login returns the login for a registry, if there is one. A login that must be exchanged has no authenticator.
func (f externalTransport) login(registry string) (api.RegistryLogin, authn.Authenticator) {
	l, ok := api.LoginFor(f.logins, registry)
	if !ok {
		return l, authn.Anonymous
	}
	if l.Exchange {
		return l, nil
	}
	return l, &authn.Basic{Username: l.Username, Password: l.Password}
}

// explainLogin explains the error of a registry that rejected its login. Other errors are returned unchanged.
func explainLogin(l api.RegistryLogin, team api.TeamName, err error) error {
	t, ok := errors.AsType[*transport.Error](err)
	if l.Server == "" || !ok || t.StatusCode != http.StatusUnauthorized && t.StatusCode != http.StatusForbidden {
		return err
	}
	if l.Exchange {
		return api.Errorf(api.CodeInvalid, "registry %s refuses it to the AWS login %s; in IAM or in the repository's "+
			"policy, allow ecr:BatchGetImage and ecr:GetDownloadUrlForLayer: %w", l.Server, l.Username, err)
	}
	if api.ECRRegion(l.Server) != "" {
		return api.Errorf(api.CodeInvalid, "registry %s refuses it to user %s, and passwords of ECR expire after 12 hours; "+
			"give the rack an access key instead: %s: %w", l.Server, l.Username,
			addLoginCommand(l.Server, "ACCESS_KEY_ID", team), err)
	}
	return api.Errorf(api.CodeInvalid, "registry %s refuses it to user %s, whose password may be wrong; %s: %w", l.Server,
		l.Username, giveLogin(l.Server, team), err)
}

// giveLogin says what to do about a registry that requires a login.
func giveLogin(server string, team api.TeamName) string {
	if team == "" {
		return "give the rack a login that may pull it: " + addLoginCommand(server, "USER", team)
	}
	return fmt.Sprintf("ask an admin to give team %s a login that may pull it: %s", team,
		addLoginCommand(server, "USER", team))
}

// addLoginCommand returns the command that gives the builds of a team a login.
func addLoginCommand(server, user string, team api.TeamName) string {
	command := fmt.Sprintf("slipway rack registries add %s %s", server, user)
	if team != "" {
		command += " --team " + string(team)
	}
	return command
}
