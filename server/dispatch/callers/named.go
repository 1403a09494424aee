package callers

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// namedServices returns the services that the running releases of other apps name: in a variable, a command, a config
// file, a log drain or as their forward auth. An app may call such a service only once a year, and the calls that a
// node makes for an app are not counted.
func (r *Reader) namedServices(v *state.View) (uses []use, failed error) {
	for a := range v.Apps() {
		for _, release := range running(v, a) {
			secrets, err := r.Secrets(release)
			failed = errors.Join(failed, err)
			for _, host := range slices.Concat(hostsIn(secrets), hostsIn(release.Services)) {
				if to, ok := serviceAt(v, host); ok && to.App != a.Name {
					uses = append(uses, use{a.Name, to})
				}
			}
		}
	}
	return uses, failed
}

var hostPattern = regexp.MustCompile(`[a-z0-9_-]+(\.[a-z0-9_-]+)+`)

// hostsIn returns what looks like a host name in the strings of a record.
func hostsIn[T api.ReleaseSecrets | []api.ServiceSpec](record T) (hosts []string) {
	doc, _ := json.Marshal(record) // both are stored as JSON
	for tokens := json.NewDecoder(bytes.NewReader(doc)); ; {
		token, err := tokens.Token()
		if err != nil {
			return hosts
		}
		if text, ok := token.(string); ok {
			hosts = append(hosts, hostPattern.FindAllString(strings.ToLower(text), -1)...)
		}
	}
}

// serviceAt returns the service that a name of the rack's DNS leads to, such as web.shop or web.shop.RACK.local.
func serviceAt(v *state.View, host string) (api.ServiceKey, bool) {
	for _, zone := range []string{".local", ".convox"} {
		host = strings.TrimSuffix(host, "."+strings.ToLower(v.Rack().Name)+zone)
	}
	dot := strings.LastIndexByte(host, '.')
	a, ok := v.App(api.AppName(host[dot+1:]))
	if dot < 0 || !ok {
		return api.ServiceKey{}, false
	}
	for _, release := range running(v, a) {
		for i := range release.Services {
			s, name := &release.Services[i], host[:dot]
			if name == string(s.Name) || name == string(s.Name.Reads()) || slices.Contains(s.Aliases, name) {
				return api.ServiceKey{App: a.Name, Service: s.Name}, true
			}
		}
	}
	return api.ServiceKey{}, false
}
