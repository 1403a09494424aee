package api

import "testing"

func TestRegistryServer(t *testing.T) {
	for text, want := range map[string]string{
		"registry.example.com":        "registry.example.com",
		"Registry.Example.com:5000":   "registry.example.com:5000",
		"https://ghcr.io/":            "ghcr.io",
		"https://index.docker.io/v1/": "docker.io",
		"registry-1.docker.io":        "docker.io",
		"docker.io":                   "docker.io",
		"localhost":                   "localhost",
		"localhost:5000":              "localhost:5000",
		"10.1.2.3:5000":               "10.1.2.3:5000",
		"notdocker.io":                "notdocker.io",
		"":                            "",
		"registry":                    "", // without a dot or port, it would be read as part of a repository's name
		"http://registry.example.com": "",
		"registry.example.com/team":   "",
		"user@registry.example.com":   "",
		"registry.example.com:0":      "",
		"registry..example.com":       "",
		"a b.example.com":             "",
		RackHost:                      "",
	} {
		if got, err := RegistryServer(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q is %q, %v; want %q", text, got, err, want)
		}
	}
}

// TestLoginFor: a login applies to all host names of its registry, and to no other registry.
func TestLoginFor(t *testing.T) {
	logins := []RegistryLogin{
		{Server: "docker.io", Username: "ann", Password: "one"},
		{Server: "r.example.com", Username: "bob", Password: "two"},
	}
	for host, want := range map[string]string{
		"registry-1.docker.io": "one", "index.docker.io": "one", "r.example.com": "two", "r.example.com:5000": "", "example.com": "", "r.example.com.evil.test": "", "": "",
	} {
		if got, ok := LoginFor(logins, host); got.Password != want || ok != (want != "") {
			t.Errorf("%q gets %+v", host, got)
		}
	}
}
