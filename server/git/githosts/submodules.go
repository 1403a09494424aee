package githosts

import (
	"context"
	"net/url"
	"os"
	"path"
	"strings"

	"slipway/api"
)

// modulesMax limits the submodules of a commit, with those inside them.
const modulesMax = 50

// fetchModule writes the files of a submodule of a commit.
func (t *tree) fetchModule(ctx context.Context, g *git, above remote, commit string, b blob) (err error) {
	address, update := g.moduleSettings(ctx, commit, b.path)
	if update == "none" { // git leaves an empty directory too
		return t.root.MkdirAll(b.name, 0o755)
	}
	if t.modules++; t.modules > modulesMax {
		return api.Errorf(api.CodeInvalid, "the commit has more than %d submodules, the limit", modulesMax)
	}
	from, err := t.moduleRemote(ctx, above, address)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp(t.Work, "module")
	if err != nil {
		return err
	}
	own, err := from.openGit(ctx, Fetch{Commit: b.id, Work: work})
	if err != nil {
		return err
	}
	if err := own.fetch(ctx, from.url(), b.id); err != nil {
		return from.unfetched(ctx, b.id, err)
	}
	return t.write(ctx, own, &from, b.id, "", b.name)
}

// moduleRemote returns the repository of a submodule. Whoever can push chooses its address. So with a git host, it must
// be at the same host, and gets the token only if the app could be connected to it.
func (t *tree) moduleRemote(ctx context.Context, above remote, address string) (from remote, err error) {
	if address == "" {
		return from, api.Errorf(api.CodeInvalid, ".gitmodules has no address for it; add one, or name it in .dockerignore")
	}
	if above.host.direct != nil {
		module, err := above.host.direct.module(address)
		return remote{Repository: module.Repository()}, err
	}
	name, err := above.moduleName(address)
	if err != nil {
		return from, err
	}
	from.Repository = above.host.Repository(0, name)
	if t.Private != nil && t.Private(name) {
		if from.token, err = from.Repository.token(ctx); err != nil && !Missing(err) { // an App may not be installed there
			return from, err
		}
	}
	return from, nil
}

// module returns a submodule of a direct repository. Another server gets no deploy key, no token, and no exemption
// from the guard.
func (d Direct) module(address string) (Direct, error) {
	if strings.HasPrefix(address, "../") || strings.HasPrefix(address, "./") {
		beside := d.Address
		beside.path = path.Join(d.path, address)
		address = beside.String()
	}
	at, err := ParseAddress(address)
	switch {
	case err != nil:
		return Direct{}, err
	case at.scheme == d.scheme && at.user == d.user && at.Server() == d.Server():
		d.Address = at
	case !at.SSH():
		d = Direct{Address: at, Guard: d.Guard}
	case !d.SSH() && at.hostname() == d.hostname(): // public repositories often name their submodules by SSH
		d.path = path.Join("/", at.path)
	default:
		return Direct{}, api.Errorf(api.CodeInvalid, "the app has no deploy key for %s; use its https:// URL in "+
			".gitmodules, or name it in .dockerignore", at)
	}
	return d, nil
}

// unfetched says why a commit was not fetched. If the host answers otherwise, another attempt would not help.
func (r remote) unfetched(ctx context.Context, commit string, err error) error {
	if r.host.direct != nil {
		return err
	}
	if _, away := r.host.Login(ctx); away != nil || api.CodeOf(err) == api.CodeInvalid {
		return err
	}
	if r.token == "" {
		return api.Errorf(api.CodeInvalid, "%s is not public, or lacks commit %.10s; an admin can let the app read it, "+
			"except in forks: slipway git hosts allow %s %[1]s=APP, or %[1]s=team:TEAM", r.Name, commit, r.host.Name)
	}
	return api.Errorf(api.CodeInvalid, "%s lacks commit %.10s, or %s may not read it: %w", r.Name, commit, r.host.Account,
		err)
}

// moduleSettings returns the address and the update mode that .gitmodules has for a path; "" for none.
func (g *git) moduleSettings(ctx context.Context, commit, at string) (address, update string) {
	out, _ := g.run(ctx, "config", "--no-includes", "--blob", commit+":.gitmodules", "--null", "--list") // it may lack one
	values, section := map[string]string{}, ""
	for entry := range strings.SplitSeq(out, "\x00") {
		key, value, _ := strings.Cut(entry, "\n")
		values[key] = value
		if name, ok := strings.CutSuffix(key, ".path"); ok && path.Clean(value) == at {
			section = name
		}
	}
	return values[section+".url"], values[section+".update"]
}

// moduleName returns the repository that the address of a submodule means: one beside this, or one at the same host,
// also by SSH.
func (r Repository) moduleName(address string) (string, error) {
	own, _ := url.Parse(r.host.URL) // New has checked it
	name := ""
	if host, rest, scp := strings.Cut(address, ":"); scp && !strings.HasPrefix(rest, "//") {
		address = "ssh://" + host + "/" + rest
	}
	switch at, err := url.Parse(address); {
	case strings.HasPrefix(address, "../") || strings.HasPrefix(address, "./"):
		name = path.Join(r.Name, address)
	case err == nil && strings.EqualFold(at.Hostname(), own.Hostname()):
		name = strings.TrimPrefix(at.Path, own.Path+"/")
	}
	if name = strings.TrimSuffix(strings.Trim(name, "/"), ".git"); CheckName(name) != nil {
		return "", api.Errorf(api.CodeInvalid, "the rack fetches submodules only from %s; mirror it there, or name it in "+
			".dockerignore", r.host.URL)
	}
	return name, nil
}
