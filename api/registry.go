package api

import (
	"strings"
	"time"

	"slipway/api/pattern"
)

// Registry is an image registry outside the rack that builds pull from with a login. Its password is never shown.
type Registry struct {
	Server   string    `json:"server"` // as in image names: a host, with an optional port
	Username string    `json:"username"`
	Changed  time.Time `json:"changed"`
	// Team owns the login; "" stands for the apps without a team.
	Team    TeamName        `json:"team,omitzero"`
	Sharing RegistrySharing `json:"sharing,omitzero"`
}

// RegistrySharing says whose builds may use a login, besides those of its owner.
type RegistrySharing struct {
	Teams []TeamName `json:"teams,omitempty" since:"16"`
	// All covers the apps without a team, and all teams, including those that are created later.
	All bool `json:"all,omitzero" since:"16"`
}

// String lists the teams; "" if the login is not shared.
func (s RegistrySharing) String() string {
	if s.All {
		return "all teams"
	}
	names := make([]string, len(s.Teams))
	for i, team := range s.Teams {
		names[i] = string(team)
	}
	return strings.Join(names, ", ")
}

// RegistryLogin is the login for a registry. Secret.
type RegistryLogin struct {
	Server   string `json:"server"`
	Username string `json:"username"`
	Password string `json:"password"`
	// Exchange means that the login has no password yet. A build asks a server for one when it needs the registry.
	Exchange bool `json:"exchange,omitempty"`
}

// ECRUser is the username that belongs to the temporary passwords of Amazon ECR.
const ECRUser = "AWS"

var ecrRule = pattern.New(
	`^\d{12}\.dkr[.-]ecr(?:-fips)?\.([a-z]+(?:-[a-z]+)+-\d+)\.(?:amazonaws\.(?:com|com\.cn|eu)|on\.aws)(?::443)?$`)

// ECRRegion returns the region of a private registry at Amazon ECR; "" for any other server.
func ECRRegion(server string) string {
	if parts := ecrRule.FindStringSubmatch(server); parts != nil {
		return parts[1]
	}
	return ""
}

// IsAWSKey reports whether the login is an access key or RoleKey, which must be exchanged for a password of ECR.
func (l RegistryLogin) IsAWSKey() bool { return ECRRegion(l.Server) != "" && l.Username != ECRUser }

// IsAWSRole reports whether the login stands for the role of the servers, which has no password.
func (l RegistryLogin) IsAWSRole() bool { return l.IsAWSKey() && l.Username == RoleKey }

// PullLogin is a login for a registry that a manifest names. The password is in a variable of the app.
type PullLogin struct {
	Server   string `json:"server,omitzero" since:"12"`
	Username string `json:"username,omitzero" since:"12"`
	Variable string `json:"variable,omitzero" since:"12"`
}

// dockerHub is the registry of image names without a host. It has many other names.
const dockerHub = "docker.io"

var (
	registryRule = pattern.New(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*(:[1-9][0-9]{0,4})?$`)
	hubRule      = pattern.New(`^(index\.|registry-1\.|registry\.|hub\.|www\.)?docker\.io(:443)?$`)
	versionPath  = pattern.New(`/v[12]$`)
)

// RegistryServer returns the name of a registry as it is used in image names. Users may give it as a URL.
func RegistryServer(text string) (string, error) {
	if strings.HasPrefix(text, "http://") {
		return "", Errorf(CodeInvalid, "registry %.200q: images are pulled by https only; remove http://", text)
	}
	server := strings.ToLower(strings.TrimPrefix(text, "https://"))
	server = versionPath.ReplaceAllString(strings.TrimRight(server, "/"), "")
	switch {
	case hubRule.MatchString(server):
		return dockerHub, nil
	case server == RackHost:
		return "", Errorf(CodeInvalid, "registry %s is the rack's own, which needs no login", server)
	case !registryRule.MatchString(server) || !strings.ContainsAny(server, ".:") && server != "localhost":
		return "", Errorf(CodeInvalid,
			"registry %.200q is not a host with an optional port, as in the name of an image: registry.example.com:5000", text)
	}
	return server, nil
}

// LoginFor returns the login for the registry that a host belongs to.
func LoginFor(logins []RegistryLogin, host string) (RegistryLogin, bool) {
	server, err := RegistryServer(host)
	for _, l := range logins {
		if err == nil && l.Server == server {
			return l, true
		}
	}
	return RegistryLogin{}, false
}
