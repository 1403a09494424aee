package compose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"slipway/api"
	"slipway/e2e/need"
)

// TestBuildsGetWhatDockerComposeGivesThem compares the arguments and the secrets of generated projects with those that
// docker-compose config resolves, which needs no daemon.
func TestBuildsGetWhatDockerComposeGivesThem(t *testing.T) {
	need.Time(t)
	program := need.Conda(t, "docker-compose=5.5.1") + "/bin/docker-compose"
	var args, secrets int
	for seed := range need.Size[uint64](30, 1000) {
		g := buildGenerator{rand.New(rand.NewPCG(seed, 0))}
		files, shell := g.project(), g.shell()
		dir := project(t, files)
		d := deploy(t, Options{Dir: dir, Shell: shell})
		for name, want := range dockerBuilds(t, program, dir, shell) {
			var got buildValues
			got.Args, got.Secrets = d.built(t, name)
			if diff := gocmp.Diff(want, got); diff != "" {
				t.Fatalf("seed %d, service %s: -Docker +Slipway:\n%s\nshell: %q\n%s", seed, name, diff, shell, files)
			}
			args, secrets = args+len(want.Args), secrets+len(want.Secrets)
		}
	}
	if args < 100 || secrets < 30 {
		t.Errorf("only %d arguments and %d secrets were compared", args, secrets)
	}
}

type buildValues struct{ Args, Secrets map[string]string }

// dockerProject is the part of the output of docker-compose config that concerns builds.
type dockerProject struct {
	Services map[api.ServiceName]struct {
		Build struct {
			Args    map[string]*string
			Secrets []struct{ Source, Target string }
		}
	}
	Secrets map[string]struct{ File, Environment string }
}

// dockerBuilds returns what Docker Compose gives to the build of each service.
func dockerBuilds(t *testing.T, program, dir string, shell map[string]string) map[api.ServiceName]buildValues {
	t.Helper()
	config := func(args ...string) string {
		c := exec.CommandContext(t.Context(), program, append([]string{"-p", "app", "config"}, args...)...)
		c.Dir, c.Env = dir, []string{"HOME=" + dir, "DOCKER_HOST=unix://" + dir + "/none.sock"}
		for name, value := range shell {
			c.Env = append(c.Env, name+"="+value)
		}
		var complaints strings.Builder
		c.Stderr = &complaints
		out, err := c.Output()
		if err != nil {
			t.Fatalf("docker-compose config: %v\n%s", err, &complaints)
		}
		return string(out)
	}
	var p dockerProject
	if err := json.Unmarshal([]byte(config("--format", "json")), &p); err != nil {
		t.Fatal(err)
	}
	env, all := parseRaw(config("--environment")), map[api.ServiceName]buildValues{}
	for name, s := range p.Services {
		values := buildValues{map[string]string{}, map[string]string{}}
		for arg, value := range s.Build.Args {
			if value != nil {
				values.Args[arg] = strings.ReplaceAll(*value, "$$", "$") // the output is a Compose file again
			}
		}
		for _, use := range s.Build.Secrets {
			secret := p.Secrets[use.Source]
			value := env[secret.Environment]
			if secret.File != "" {
				text, err := os.ReadFile(secret.File)
				if err != nil {
					t.Fatal(err)
				}
				value = string(text)
			}
			values.Secrets[cmp.Or(use.Target, use.Source)] = value
		}
		all[name] = values
	}
	return all
}

// buildGenerator writes projects whose variables and arguments have a few names in common.
type buildGenerator struct{ *rand.Rand }

func (g buildGenerator) oneOf(texts ...string) string { return texts[g.IntN(len(texts))] }

// names returns some names, each once.
func (g buildGenerator) names() (some []string) {
	for _, name := range []string{"A", "B", "NODE_ENV", "lower", "HTTP_PROXY"} {
		if g.IntN(2) == 0 {
			some = append(some, name)
		}
	}
	return some
}

func (g buildGenerator) shell() map[string]string {
	env := map[string]string{"TOKEN": g.oneOf("t0ken", "to$ken ${A}", "")}
	for _, name := range g.names() {
		if g.IntN(2) == 0 {
			env[name] = g.oneOf("shell", "", "a b", "$B", "x=y")
		}
	}
	return env
}

func (g buildGenerator) envFile(origin string) (text string) {
	for _, name := range g.names() {
		text += name + "=" + g.oneOf(origin, "", `"two words"`, "'${A} $$'", "${B:-"+origin+"}", origin+" # note") + "\n"
	}
	return text
}

// value returns a text of a Compose file with variables.
func (g buildGenerator) value() (text string) {
	for range g.IntN(4) {
		name := g.oneOf("A", "B", "NODE_ENV", "lower", "MISSING")
		text += strings.ReplaceAll(g.oneOf("-text", " ", "=", "$$", "$${N}", "$N/", "${N}", "${N:-default}", "${N-default}",
			"${N:+other}", "${N+other}", "${N:-${A}}", "${N:-a$$b}", "${N:-${B:-deep}}"), "N", name)
	}
	return text
}

// args returns build arguments as a list or as a map.
func (g buildGenerator) args() string {
	asList := g.IntN(2) == 0
	var entries []string
	for _, name := range g.names() {
		switch value, named := g.value(), g.IntN(3) == 0; {
		case asList && named:
			entries = append(entries, name)
		case asList:
			entries = append(entries, fmt.Sprintf("%q", name+"="+value))
		case named:
			entries = append(entries, name+": null")
		default:
			entries = append(entries, name+": "+g.oneOf(fmt.Sprintf("%q", value), fmt.Sprintf("%q", value), "1.10", "true"))
		}
	}
	if asList {
		return "[" + strings.Join(entries, ", ") + "]"
	}
	return "{" + strings.Join(entries, ", ") + "}"
}

func (g buildGenerator) project() string {
	text := "services:\n"
	for _, name := range []string{"web", "worker", "clock"} {
		secrets := g.oneOf("", "token", "key, token", "{source: token, target: NPM_TOKEN}, dotenv",
			"{source: key}, {source: key, target: id.rsa}")
		text += fmt.Sprintf("  %s:\n    build: {args: %s, secrets: [%s]}\n    env_file: [%s]\n    environment: %s\n",
			name, g.args(), secrets, g.oneOf("", ".env", "more.env", ".env, more.env"), g.oneOf("[]", "[A=process]", "[B]"))
	}
	text += "secrets:\n  token: {environment: TOKEN}\n  dotenv: {environment: KEPT}\n  key: {file: key.txt}\n"
	if g.IntN(2) == 0 {
		text += fmt.Sprintf("-- compose.override.yaml --\nservices:\n  web:\n    build: {args: %s%s, secrets: [%s]}\n",
			g.oneOf("", "", "!override "), g.args(), g.oneOf("", "{source: dotenv, target: token}"))
	}
	return text + "-- .env --\nKEPT=kept\n" + g.envFile("dotenv") + "-- more.env --\n" + g.envFile("more") +
		"-- key.txt --\n" + g.oneOf("key", "two\nlines ${A}", " $$ ") + "\n" +
		"-- Dockerfile --\nFROM busybox\nARG A B=default NODE_ENV=development lower\n"
}
