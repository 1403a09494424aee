package manifest

import (
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// loginsMax is how many users a service can have: a deployment makes a hash of each password.
const loginsMax = 20

// http reads what routers do with the requests for a service besides passing them on.
func (l *loader) http(s *Service, n *tree.Node) {
	spec := &s.Spec
	switch {
	case n == nil:
		return
	case !spec.Routed():
		l.Warn(n, "service %s: http has no effect, because the router sends nothing to the service", spec.Name)
		return
	}
	logins := l.logins(s, n.Get("auth"))
	rate := n.Get("rate")
	every, count, _ := values.ParseRate(rate.Get("limit").String(rate.String("")))
	if rate.Is(tree.Table) && every == 0 {
		l.Problem(rate, "service %s: http.rate has no limit", spec.Name).Hint("add limit: with a rate such as 10/s")
	}
	size, _ := values.ParseBytes(n.Get("maxBody").String(""))
	spec.HTTP = &api.HTTP{
		Compress: n.Get("compress").Flag(false),
		Logins:   logins,
		Errors:   l.errorPages(spec, n.Get("errors")),
		BodyMax:  size, RateEvery: every, RateBurst: rate.Get("burst").Number(count),
		RequestID: n.Get("requestId").Flag(false),
		Log:       strings.ToLower(n.Get("log").String("")),
		Headers:   l.responseHeaders(spec, n.Get("headers")), HSTS: l.hsts(spec, n.Get("hsts")),
		CORS: l.cors(spec, n.Get("cors")), ForwardAuth: l.forwardAuth(spec, n.Get("forwardAuth")),
		StripPrefix: n.Get("stripPrefix").Flag(false),
		NoRoutes:    !n.Get("routes").Flag(true),
	}
	spec.HTTP.Concurrency, _ = grammar.ParseConcurrency(n.Get("concurrency").String("auto"))
	spec.HTTP.Open = l.openPaths(spec, n.Get("open"))
	l.checkEmptyLogins(spec, n)
}

// checkEmptyLogins refuses a key for a login that has no value, as when the lines below it lack their indentation.
func (l *loader) checkEmptyLogins(spec *api.ServiceSpec, n *tree.Node) {
	for _, key := range []string{"auth", "forwardAuth"} {
		if at := n.Child(key); at.Is(tree.Nothing) && (!at.Vars || key == "auth") {
			l.Exposure(at, "service %s: http.%s is empty, which would leave the service without a login", spec.Name, key).
				Hint("give it a value, or remove the key")
		}
	}
}

// errorPages reads the pages that routers show instead of their own.
func (l *loader) errorPages(spec *api.ServiceSpec, n *tree.Node) (pages []api.ErrorPage) {
	for _, f := range n.Entries() {
		status, ok := values.ErrorStatus(f.Name)
		p := api.ErrorPage{Status: status, Text: f.Value.String("")}
		if values.PageFile(p.Text) {
			p.File, p.Text = path.Clean(strings.TrimSpace(p.Text)), ""
		}
		why, inside := values.Below(p.File)
		switch {
		case !ok:
			l.Problem(f.Value, "service %s: routers never answer with status %s", spec.Name, tree.Short(f.Name)).
				Hint("write one of 401, 403, 408, 413, 429, 502, 503, 504, 4xx, 5xx; the app itself answers with the others")
		case p.File != "" && !inside:
			l.Problem(f.Value, "service %s: the page for %s must be a file of the source: %s", spec.Name, status, why)
		case p.File == "" && strings.TrimSpace(p.Text) == "":
			l.Problem(f.Value, "service %s: the page for %s is empty", spec.Name,
				status).Hint("write a text, or the path of an .html file")
		case len(p.Text) > api.PausePageMax:
			l.Problem(f.Value, "service %s: the page for %s has more than %s", spec.Name, status, api.Bytes(api.PausePageMax))
		case slices.ContainsFunc(pages, func(other api.ErrorPage) bool { return other.Status == status }):
			l.Problem(f.Value, "service %s has two pages for %s", spec.Name, status).Hint("remove one of them")
		default:
			pages = append(pages, p)
		}
	}
	return pages
}

// logins reads the users who may use the service. No message repeats what stands for a password.
func (l *loader) logins(s *Service, n *tree.Node) (logins []api.Login) {
	for _, f := range n.Entries() {
		login := api.Login{User: f.Name, Variable: f.Value.String("")}
		if name, ok := f.Value.Reference(); ok {
			login.Variable = name
		}
		password, set := l.env[login.Variable]
		hash, affordable := values.PasswordHash(login.Variable)
		switch {
		case f.Name == "" || strings.Contains(f.Name, ":") || values.HasControl(f.Name):
			l.Problem(f.Value, "service %s: %s can not be the name of a user", s.Spec.Name,
				tree.Quote(f.Name)).Hint("write a name without a colon")
		case hash && affordable:
			login.Hash, login.Variable = login.Variable, ""
		case hash:
			l.Problem(f.Value, "service %s: the password hash of %s costs too much to check", s.Spec.Name,
				tree.Quote(f.Name)).Hint("make one with the cost 10: htpasswd -nBC 10 " + tree.Short(f.Name))
		case !set && !values.Variable(login.Variable):
			l.Problem(f.Value, "service %s: the password of %s must not be in the manifest", s.Spec.Name, tree.Quote(f.Name)).
				Hint("store it with slipway env set WEB_PASSWORD=..., and write WEB_PASSWORD here, or write its bcrypt hash")
		case !set && s.Env[login.Variable] != "":
			l.checkDefaultPassword(s, f, login.Variable)
		case set && password == "":
			l.needsValue(f.Value, login.Variable, "service %s: the password of %s is empty", s.Spec.Name, tree.Quote(f.Name))
		case !set:
			s.missing = append(s.missing, EnvEntry{Name: login.Variable, Required: true, node: f.Value})
		}
		logins = append(logins, login)
	}
	if n != nil && len(logins) == 0 {
		l.Problem(n, "service %s: http.auth names no users",
			s.Spec.Name).Hint("add one with the variable of its password, or remove auth")
	}
	if len(logins) > loginsMax {
		l.Problem(n, "service %s has %d users, the limit is %d", s.Spec.Name, len(logins),
			loginsMax).Hint("let the app check passwords itself")
	}
	return logins
}

// checkDefaultPassword refuses a password that every reader of the manifest knows. A default may still be a hash, or
// come from other variables.
func (l *loader) checkDefaultPassword(s *Service, user tree.Field, variable string) {
	password, written := s.Env[variable], []string{tree.Source(s.node.Get("variables", variable))}
	for _, e := range s.Declared {
		if e.Name == variable {
			written = append(written, e.Source)
		}
	}
	published := slices.ContainsFunc(written, func(source string) bool {
		text, _ := tree.NewTemplate(source).Expand(func(string, bool) (string, bool) { return "", false })
		return text == password
	})
	if hash, _ := values.PasswordHash(password); published && !hash {
		l.needsValue(user.Value, variable, "service %s: the password of %s is the default of %s, which every reader of "+
			"the manifest knows", s.Spec.Name, tree.Quote(user.Name), variable)
	}
}
