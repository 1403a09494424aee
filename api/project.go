package api

import (
	"net/url"
	"slices"
	"strings"
)

// Project says where in git the source of a build is. Clients may write anything into it: it prevents mistakes, and
// gives no rights.
type Project struct {
	// Remotes name the repository, as RemoteName does.
	Remotes []string `json:"remotes,omitempty" since:"13"`
	// Roots are the commits without a parent. A shallow clone does not know them.
	Roots []string `json:"roots,omitempty" since:"13"`
	// Dir is the directory in the repository, with slashes; "" for its top.
	Dir string `json:"dir,omitempty" since:"13"`
}

// RemoteName returns "host/path" for the URL of a git remote, without its user, password and port. It returns "" for a
// directory.
func RemoteName(remote string) string {
	host, path, found := strings.Cut(remote, ":") // as in git@host:path
	if strings.Contains(remote, "://") {
		u, err := url.Parse(remote)
		if err != nil {
			return ""
		}
		host, path = u.Hostname(), u.Path
	}
	host = host[strings.LastIndex(host, "@")+1:]
	if !found || len(host) < 2 || strings.Contains(host, "/") || strings.Contains(path, "@") { // one letter is a drive
		return ""
	}
	path = strings.Replace(path, "/_git/", "/", 1) // Azure DevOps has it only with HTTPS
	return strings.ToLower(host + "/" + strings.TrimSuffix(strings.Trim(path, "/"), ".git"))
}

// Unrelated reports whether two projects are known to be in different repositories. A fork, a mirror and a renamed
// repository share a root. One whose history was rewritten keeps its remote.
func (p *Project) Unrelated(q *Project) bool {
	equal := func(a, b string) bool { return a == b }
	switch {
	case p == nil || q == nil:
		return false
	case len(p.Roots) > 0 && len(q.Roots) > 0:
		return !share(p.Roots, q.Roots, equal) && !share(p.Remotes, q.Remotes, equal)
	}
	return len(p.Remotes) > 0 && len(q.Remotes) > 0 && !share(p.Remotes, q.Remotes, similarRemotes)
}

// share reports whether an element of one list is the same as one of the other.
func share(as, bs []string, same func(a, b string) bool) bool {
	return slices.ContainsFunc(as, func(a string) bool {
		return slices.ContainsFunc(bs, func(b string) bool { return same(a, b) })
	})
}

// similarRemotes reports whether two names may be those of one repository. SSH and CI systems often reach it under
// another host name, and some hosts put a prefix before the path.
func similarRemotes(a, b string) bool {
	_, a, _ = strings.Cut(a, "/")
	_, b, _ = strings.Cut(b, "/")
	return strings.HasSuffix("/"+a, "/"+b) || strings.HasSuffix("/"+b, "/"+a)
}
