package commands

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// gitTarget is what a remote deploys, and where.
type gitTarget struct {
	app    api.AppName
	branch string
	dir    string // in the repository
	// rack is the name of the rack in the configuration. A rack that the environment has named has only addr. Both are
	// "" until there was a login.
	rack, addr string
}

// word returns a target as one word, which has no quotes and no spaces.
func (t gitTarget) word() string {
	v := url.Values{}
	for name, value := range map[string]string{
		"app": string(t.app), "branch": t.branch, "dir": t.dir, "rack": t.rack, "addr": t.addr,
	} {
		if value != "" {
			v.Set(name, value)
		}
	}
	return v.Encode()
}

// parseTarget reads what word has written.
func parseTarget(word string) (t gitTarget, ok bool) {
	v, err := url.ParseQuery(word)
	t = gitTarget{api.AppName(v.Get("app")), v.Get("branch"), v.Get("dir"), v.Get("rack"), v.Get("addr")}
	return t, err == nil && t.app != "" && t.branch != "" && filepath.IsLocal(t.dir)
}

// describe names a target for people.
func (t gitTarget) describe() string {
	text := string(t.app)
	if t.dir != "." && t.dir != "" {
		text += " from " + t.dir
	}
	if rack := cmp.Or(t.rack, t.addr); rack != "" {
		text += " on rack " + rack
	}
	return text
}

// serveWords are in the command of a remote, between the program and the target.
const serveWords = " git serve "

// targetIn returns the target in the command of a remote.
func targetIn(command string) (gitTarget, bool) {
	i := strings.LastIndex(command, serveWords)
	if i < 0 {
		return gitTarget{}, false
	}
	return parseTarget(strings.Trim(command[i+len(serveWords):], "'"))
}

// save writes a remote. It names no directory, so the repository may move, and so may this program if it is in the
// PATH. The URL is the repository itself, in which Git LFS finds its files; a fetch gets no branch from there.
func (s CLI) save(ctx context.Context, name string, t gitTarget) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	key := "remote." + name
	if _, err := s.git(ctx, "config", "--get", key+".url"); err != nil {
		if _, err := s.git(ctx, "remote", "add", "--", name, "."); err != nil {
			return err
		}
	}
	for _, setting := range [][2]string{
		{".receivepack", fmt.Sprintf(`"$(command -v %s || echo slipway)"%s%s`, quote(program), serveWords, quote(t.word()))},
		{".uploadpack", "git -c uploadpack.hideRefs=refs upload-pack"},
		{".url", "."},
	} {
		if _, err := s.git(ctx, "config", key+setting[0], setting[1]); err != nil {
			return err
		}
	}
	return nil
}

// quote quotes a word for a shell.
func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// remotesWith returns the names of the remotes for which a setting, such as url, has a wanted value.
func (s CLI) remotesWith(ctx context.Context, setting string, wanted func(value string) bool) (names []string) {
	all, _ := s.git(ctx, "config", "--get-regexp", `^remote\..*\.`+setting+"$") // it fails if there is none
	for line := range strings.SplitSeq(all, "\n") {
		if key, value, _ := strings.Cut(line, " "); value != "" && wanted(value) {
			names = append(names, strings.TrimSuffix(strings.TrimPrefix(key, "remote."), "."+setting))
		}
	}
	return names
}

// chooseRack gives a target the rack that commands use now.
func (s CLI) chooseRack(t *gitTarget) error {
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	name, at, err := s.ChooseRack(conf)
	t.rack = name
	if name == "" {
		t.addr = at.Addr
	}
	return err
}

// aim makes the shell use the app and the rack of a target, whichever rack is the current one.
func (s CLI) aim(t gitTarget) error {
	s.AppFlag, s.RackFlag = string(t.app), t.rack
	if t.rack != "" {
		return nil
	}
	delete(s.Env, "SLIPWAY_RACK")
	if s.Env["SLIPWAY_ADDR"] == t.addr {
		return nil
	}
	conf, err := s.LoadConfig()
	if err != nil {
		return err
	}
	for _, name := range conf.Names() {
		if conf.Racks[name].Addr == t.addr {
			s.RackFlag = name
			return nil
		}
	}
	return shell.Usage("this remote deploys to the rack at %s; set SLIPWAY_ADDR to that, or run: slipway login %s", t.addr,
		t.addr)
}
