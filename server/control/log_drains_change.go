package control

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// drainToStore returns the target that a request stands for, given the log drain that has its name.
func (s *Server) drainToStore(v *state.View, r *pb.PutDrainRequest, req request) (api.DrainTarget, error) {
	asked, err := pb.Unmarshal[api.DrainTarget](r.GetTarget())
	if err != nil {
		return asked, err
	}
	old, exists := v.Drain(r.GetName())
	switch {
	case !exists && r.GetEdit():
		return asked, api.NotFoundSee("drain", r.GetName(), v.DrainNames(), "slipway rack drains")
	case !exists:
		return asked, nil
	case r.GetOnlyNew() && !v.Succeeded(req.commandID("drain")):
		return asked, api.Errorf(api.CodeConflict, "log drain %s already exists; edit it, or choose another name", old.Name)
	case !r.GetEdit() && old.App != "" && string(old.App) != r.GetApp():
		return asked, api.Errorf(api.CodeConflict, "log drain %s sends only the logs of app %s; to keep that limit, add "+
			"-a %[2]s; to send other logs, choose another name, or first run: slipway rack drains remove %[1]s",
			old.Name, old.App)
	}
	stored, err := s.secrets.Drain(old)
	if err != nil {
		return asked, err
	}
	if r.GetEdit() {
		asked.URL, asked.Template = cmp.Or(asked.URL, stored.URL), cmp.Or(asked.Template, stored.Template)
		asked.Roots, asked.StderrInfo = cmp.Or(asked.Roots, stored.Roots), asked.StderrInfo || stored.StderrInfo
	}
	return withCredentials(old.Name, asked, stored)
}

// withCredentials gives a log drain's new target the headers and the login that the stored one has and it lacks. They
// never go to another host. An empty header removes the stored one.
func withCredentials(name string, asked, stored api.DrainTarget) (api.DrainTarget, error) {
	if !sameReceiver(asked.URL, stored.URL) {
		if len(stored.Headers) > 0 && len(asked.Headers) == 0 && !hasLogin(asked.URL) {
			return asked, api.Errorf(api.CodeConflict, "log drain %s has the headers %s, which are not sent to another host "+
				"unless you enter them again; if the new host needs none, first run: slipway rack drains remove %[1]s",
				name, strings.Join(slices.Sorted(maps.Keys(stored.Headers)), ", "))
		}
		return asked, nil
	}
	authorizes := slices.ContainsFunc(slices.Collect(maps.Keys(asked.Headers)), isAuthorization)
	if hasLogin(stored.URL) && !hasLogin(asked.URL) && !authorizes {
		to, _ := url.Parse(asked.URL) // sameReceiver has parsed both
		from, _ := url.Parse(stored.URL)
		to.User = from.User
		asked.URL = to.String()
	}
	headers := map[string]string{}
	maps.Copy(headers, stored.Headers)
	if hasLogin(asked.URL) && !hasLogin(stored.URL) { // the new login takes its place
		maps.DeleteFunc(headers, func(old, _ string) bool { return isAuthorization(old) })
	}
	for header, value := range asked.Headers {
		maps.DeleteFunc(headers, func(old, _ string) bool { return strings.EqualFold(old, header) })
		if value != "" {
			headers[header] = value
		}
	}
	asked.Headers = headers
	return asked, nil
}

// sameReceiver reports whether two URLs have the same scheme, host and port, so that a secret for one may go to the
// other. A URL without a host, such as that of CloudWatch, must be the same as a whole.
func sameReceiver(a, b string) bool {
	x, err1 := url.Parse(a)
	y, err2 := url.Parse(b)
	return err1 == nil && err2 == nil && x.Scheme == y.Scheme && strings.EqualFold(x.Host, y.Host) &&
		(x.Host != "" || a == b)
}

func isAuthorization(header string) bool { return strings.EqualFold(header, "Authorization") }

func hasLogin(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.User != nil
}
