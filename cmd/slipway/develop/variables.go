package develop

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
	"slipway/manifest"
	"slipway/manifest/links"
	"slipway/source"
)

// ofTheShell are variables that describe the developer's computer, and would break a container.
var ofTheShell = []string{"HOME", "HOSTNAME", "LANG", "LOGNAME", "PATH", "PWD", "SHELL", "TERM", "TMPDIR", "USER"}

// interpolated matches ${NAME} in a manifest.
var interpolated = pattern.New(`(?:^|[^$])\$\{([A-Za-z_]\w*)`)

// localVariables returns the variables that a manifest takes from the shell and from a file .env, and lines that say
// so. "*" takes all of the file, and none of the shell. What the rack gives for a resource is never taken: its address
// there is one of this computer.
func localVariables(text string, inShell, inFile map[string]string) (taken map[string]string, lines []string) {
	m, err := manifest.Load(text, manifest.Options{Env: inFile, SkipRequired: true, AllowPrivileged: true})
	if err != nil {
		return nil, nil // the build says what is wrong
	}
	declared, given := namesIn(text, m)
	taken = map[string]string{}
	var fromShell, fromFile, left []string
	for _, name := range slices.Sorted(maps.Keys(inFile)) {
		_, replaced := inShell[name]
		switch {
		case given[name]:
			left = append(left, name)
		case !slices.Contains(m.Unused(), name) && (!replaced || !declared[name] || slices.Contains(ofTheShell, name)):
			taken[name], fromFile = inFile[name], append(fromFile, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		if value, set := inShell[name]; set && !given[name] && !slices.Contains(ofTheShell, name) {
			taken[name], fromShell = value, append(fromShell, name)
		}
	}
	say := func(what string, names []string) {
		if len(names) > 0 {
			lines = append(lines, what+": "+strings.Join(names, ", "))
		}
	}
	say("from the shell, for this session", fromShell)
	say("from .env, for this session", fromFile)
	say("not from .env, as the resources give them", left)
	return taken, lines
}

// namesIn returns the variables that a manifest names, and those that its resources give.
func namesIn(text string, m *manifest.Manifest) (declared, given map[string]bool) {
	declared, given = map[string]bool{}, map[string]bool{}
	for _, found := range interpolated.FindAllStringSubmatch(text, -1) {
		declared[found[1]] = true
	}
	for i := range m.Services {
		for _, e := range m.Services[i].Declared {
			declared[e.Name] = e.Name != "*"
		}
		for _, f := range m.Services[i].Spec.Files {
			declared[f.Secret] = f.Secret != ""
		}
		for _, link := range m.Services[i].Links {
			for _, name := range link.Env {
				given[name] = true
			}
		}
	}
	for _, r := range m.Resources {
		_, names := links.Read(string(r.Name))
		if r.Type == api.TypeBucket && !declared[links.AccessKey] {
			names = append(names, links.AccessKey, "AWS_SECRET_ACCESS_KEY", links.Endpoint)
		}
		for _, name := range names {
			given[name] = true
		}
		if !manifest.Runs(r.Type) { // such as a queue, whose URL somebody must set
			maps.DeleteFunc(given, func(name string, _ bool) bool { return slices.Contains(names, name) })
		}
	}
	maps.DeleteFunc(declared, func(_ string, is bool) bool { return !is })
	return declared, given
}

// readDotenv returns the variables in .env; none if there is no such file.
func readDotenv() (map[string]string, error) {
	if info, err := os.Stat(".env"); errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir() { // a virtualenv
		return nil, nil
	}
	text, err := shell.ReadText(".env")
	if err != nil {
		return nil, fmt.Errorf("read .env: %w", err)
	}
	env, _, err := dotenv.Parse(string(text))
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, ".env: %w", err)
	}
	return env, nil
}

// variables returns those that the app has only in this session.
func (s *session) variables(m source.ManifestFile) (map[string]string, error) {
	all := map[string]string{}
	if m.Compose == nil { // which has read both
		inFile, err := readDotenv()
		if err != nil {
			return nil, err
		}
		taken, lines := localVariables(m.Text, s.Env, inFile)
		maps.Copy(all, taken)
		for _, line := range lines {
			s.sayOnce(line)
		}
	}
	for _, r := range s.remotes {
		all[links.Prefix(string(r.name))+"_URL"] = r.url
		if r.key != "" {
			all[r.keyVariable()] = r.key
		}
	}
	return all, nil
}
