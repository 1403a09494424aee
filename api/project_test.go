package api

import (
	"strings"
	"testing"
)

func TestRemoteName(t *testing.T) {
	for remote, want := range map[string]string{
		"https://git.example/acme/shop.git":                "git.example/acme/shop",
		"https://ci:secret@Git.Example:8443/Acme/shop/":    "git.example/acme/shop",
		"https://git.example/acme/shop?token=secret":       "git.example/acme/shop",
		"git@git.example:acme/shop.git":                    "git.example/acme/shop",
		"ssh://git@git.example:2222/acme/shop.git":         "git.example/acme/shop",
		"work:acme/shop":                                   "work/acme/shop",
		"https://acme@dev.azure.com/acme/stores/_git/shop": "dev.azure.com/acme/stores/shop",
		"ci:secret@git.example:acme/shop":                  "",
		"https://ci:se/cret@git.example/acme/shop":         "",
		"file:///srv/shop":                                 "",
		"/srv/a:b/shop":                                    "",
		`C:\src\shop`:                                      "",
		"../shop":                                          "",
		".":                                                "",
	} {
		if got := RemoteName(remote); got != want {
			t.Errorf("%s is named %q, want %q", remote, got, want)
		}
	}
}

func TestUnrelatedProjects(t *testing.T) {
	in := func(remotes, roots string) *Project {
		return &Project{Remotes: strings.Fields(remotes), Roots: strings.Fields(roots)}
	}
	shop := in("git.example/acme/shop", "1")
	for name, c := range map[string]struct {
		other *Project
		want  bool
	}{
		"another repository":              {in("git.example/else/shop", "2"), true},
		"a shallow clone of that":         {in("git.example/else/shop", ""), true},
		"another one without a remote":    {in("", "2"), true},
		"another one at another host":     {in("else.example/acme/shop", "2"), true},
		"an owner that ends alike":        {in("git.example/notacme/shop", ""), true},
		"no repository":                   {nil, false},
		"a shallow clone":                 {in("git.example/acme/shop", ""), false},
		"a shallow clone without remotes": {in("", ""), false},
		"another name of the host":        {in("runner.internal/acme/shop", ""), false},
		"a prefix of the host":            {in("git.example/scm/acme/shop", ""), false},
		"a fork":                          {in("git.example/ann/shop", "1"), false},
		"a shallow fork with upstream":    {in("git.example/ann/shop git.example/acme/shop", ""), false},
		"a merged history":                {in("", "2 1"), false},
		"a rewritten history":             {in("git.example/acme/shop", "2"), false},
	} {
		if there, back := shop.Unrelated(c.other), c.other.Unrelated(shop); there != c.want || back != c.want {
			t.Errorf("%s: unrelated is %v, and %v the other way round; want %v", name, there, back, c.want)
		}
	}
}
