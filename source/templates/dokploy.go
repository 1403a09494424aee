package templates

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
)

// dokployFiles is where the Compose file of a template finds its files.
const dokployFiles = "../files/"

// settings is a template.toml. Its values are texts, numbers or flags, and env is a table or a list of NAME=VALUE.
type settings struct {
	Variables map[string]any
	Config    struct {
		Env     any
		Domains []struct {
			ServiceName, Host, Path string
			Port                    any
		}
		Mounts any
	}
}

// blueprint fills the values of a template as Dokploy does, with stand-ins for host names. Then it puts variables in
// the place of these and of the secrets.
type blueprint struct {
	*project
	settings
	values map[string]string // of Variables
	hosts  map[string]string // the service of each host name
	made   int               // stand-ins
	filled int               // bytes
}

// dokploy applies a template.toml.
func (p *project) dokploy(text string, set map[string]string) error {
	b := &blueprint{project: p, values: map[string]string{}, hosts: map[string]string{}}
	if err := toml.Unmarshal([]byte(repairTOML(text)), &b.settings); err != nil {
		return fmt.Errorf("its %s is not valid: %w", settingsFile, err)
	}
	env := b.environment()
	for _, name := range slices.Sorted(maps.Keys(set)) { // what else has that value follows
		if m := placeholder.FindStringSubmatch(env[name]); m != nil && m[0] == env[name] && b.Variables[m[1]] != nil {
			b.values[m[1]] = set[name]
		}
	}
	b.routeAll()
	b.setEnvironment(env)
	mounts, _ := b.Config.Mounts.([]any)
	for _, one := range mounts {
		keys, _ := one.(map[string]any)
		if name, ok := keys["filePath"].(string); ok && keys["content"] != nil {
			p.files[path.Join(dokployFiles, name)] = b.spell(b.fill(fmt.Sprint(keys["content"])))
		}
	}
	if b.filled > composeMax {
		return errTooLarge
	}
	return nil
}

// environment returns the entries of the .env that Dokploy would write, as the template has them.
func (b *blueprint) environment() map[string]string {
	env := map[string]string{}
	list, _ := b.Config.Env.([]any)
	for _, entry := range append(list, b.Config.Env) {
		switch entry := entry.(type) {
		case string:
			if name, value, ok := strings.Cut(entry, "="); ok && !strings.HasPrefix(name, "#") {
				env[strings.TrimSpace(name)] = value
			}
		case map[string]any:
			for name, value := range entry {
				env[name] = fmt.Sprint(value)
			}
		}
	}
	for name, value := range env {
		if len(value) > 1 && strings.ContainsAny(value[:1], `"'`) && value[0] == value[len(value)-1] {
			env[name] = value[1 : len(value)-1]
		}
	}
	return env
}

// setEnvironment makes variables of the entries, and gives them to the services that have the .env.
func (b *blueprint) setEnvironment(written map[string]string) {
	env := map[string]string{}
	for name, value := range written {
		env[name] = b.fill(value)
	}
	for name, value := range env { // Compose reads these in a .env
		b.Env[name] = placeholder.ReplaceAllStringFunc(value, func(written string) string {
			return replaceVariables(written, 0, func(v variable) string {
				if other := env[v.name]; v.name != name && other != "" {
					return b.count(other)
				}
				return strings.Repeat(v.operand, strings.Count(v.operator, "-"))
			})
		})
	}
	addresses := maps.Clone(b.Env)
	maps.DeleteFunc(addresses, func(_, value string) bool { return !standIn.MatchString(value) })
	maps.DeleteFunc(b.Env, func(name, _ string) bool { return addresses[name] != "" })
	for name, value := range addresses {
		b.inline[name] = b.spell(value)
	}
	for _, s := range b.services() {
		if s.get("env_file") == nil {
			continue
		}
		s.remove("env_file")
		for _, name := range slices.Sorted(maps.Keys(env)) {
			if own := s.get("environment"); own.get(name) == nil {
				own.set(name, &node{Kind: yaml.ScalarNode, Tag: "!!null"})
			}
		}
	}
}

// routeAll gives the services their addresses. Those with a path are below the first service that has a whole host.
func (b *blueprint) routeAll() {
	for _, whole := range []bool{true, false} {
		for _, d := range b.Config.Domains {
			host, below := b.fill(d.Host), strings.TrimRight(d.Path, "/*")
			if whole != (below == "") {
				continue
			}
			_, had := b.ports[d.ServiceName]
			b.route(d.ServiceName, b.fill(fmt.Sprint(d.Port)))
			s, owner := b.root.get("services").get(d.ServiceName), b.hosts[host]
			switch {
			case s == nil || host == "":
			case owner == "":
				b.hosts[host] = d.ServiceName
			case !whole && owner == b.first && owner != d.ServiceName && (!had || s.get("x-slipway") != nil):
				b.root.get("services").get(owner).set("x-slipway", table("domain", "/"))
				s.need("x-slipway", yaml.MappingNode).add("domain", text(escape(path.Clean("/"+below))))
			}
		}
	}
}

var placeholder = pattern.New(`\$\{([^{}]+)\}`)

// fill replaces the variables and the helpers of a text. What is neither stays.
func (b *blueprint) fill(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(written string) string {
		name := written[2 : len(written)-1]
		if value, ok := b.variable(name); ok {
			return b.count(value)
		}
		kind, argument, _ := strings.Cut(name, ":")
		if value := b.helper(kind, argument); value != "" {
			return b.count(value)
		}
		return written
	})
}

// count returns a value that is filled in; "" once that has been too much.
func (b *blueprint) count(value string) string {
	if b.filled += len(value); b.filled > composeMax {
		return ""
	}
	return value
}

// variable returns the value of an entry under variables. In its own text, its name means the helper.
func (b *blueprint) variable(name string) (value string, ok bool) {
	written, declared := b.Variables[name]
	if value, begun := b.values[name]; begun || !declared {
		return value, declared && value != filling
	}
	b.values[name] = filling
	b.values[name] = b.fill(fmt.Sprint(written))
	return b.values[name], true
}

// filling is the value of a variable while it is worked out.
const filling = "\x00"

// helper returns a new value; "" if there is no such helper.
func (b *blueprint) helper(kind, argument string) string {
	n, _ := strconv.Atoi(argument) // 0 for the default
	at, err := time.Parse(time.RFC3339, argument)
	if err != nil {
		at = b.now
	}
	switch kind {
	case "domain":
		b.made++
		return fmt.Sprintf("host-%d.invalid", b.made)
	case "email":
		return "admin@example.com"
	case "username":
		return randomText(10)
	case "timezone":
		return "UTC"
	case "randomPort":
		return fmt.Sprint(20000 + 40*int(randomBytes(1)[0]))
	case "timestamp", "timestampms":
		return fmt.Sprint(at.UnixMilli())
	case "timestamps":
		return fmt.Sprint(at.Unix())
	}
	secret := b.secret(kind, argument, n)
	b.secrets[secret] = secret != ""
	return secret
}

// secret is helper for the values that nobody may know.
func (b *blueprint) secret(kind, argument string, n int) string {
	switch {
	case kind == "password":
		return randomText(cmp.Or(n, 16))
	case kind == "base64":
		return randomBase64(cmp.Or(n, 32))
	case kind == "hash":
		return randomHex(cmp.Or(n, 8))
	case kind == "uuid":
		h := randomHex(30)
		return fmt.Sprintf("%s-%s-4%s-a%s-%s", h[:8], h[8:12], h[12:15], h[15:18], h[18:])
	case kind == "jwt" && (n > 0 || argument == ""):
		return randomHex(2 * cmp.Or(n, 32))
	case kind == "jwt":
		key, claims, _ := strings.Cut(argument, ":")
		key, _ = b.variable(key)
		claims, _ = b.variable(claims)
		return signedToken(key, cmp.Or(strings.TrimSpace(claims), `{"iss":"dokploy"}`))
	}
	return ""
}

var standIn = pattern.New(`host-\d+\.invalid`)

// spell returns a value as a text of the Compose file, with variables for its addresses and secrets.
func (b *blueprint) spell(value string) string {
	value = escape(value)
	longestFirst := func(x, y string) int { return cmp.Or(len(y)-len(x), strings.Compare(x, y)) }
	var pairs []string
	for _, secret := range slices.SortedFunc(maps.Keys(b.secrets), longestFirst) {
		if len(secret) >= 8 && strings.Contains(value, secret) { // a shorter one may be there by chance
			pairs = append(pairs, secret, "${"+b.variableWith(secret)+"}")
		}
	}
	hosts := slices.SortedFunc(maps.Keys(b.hosts), longestFirst)
	for _, host := range slices.Concat(hosts, standIn.FindAllString(value, -1)) {
		if service := cmp.Or(b.hosts[host], b.first); service != "" && standIn.MatchString(host) {
			url, name := addressOf("URL", service), addressOf("HOST", service)
			pairs = append(pairs, "https://"+host, url, "http://"+host, url, "ws://"+host, "wss://"+name, host, name)
		}
	}
	return strings.NewReplacer(pairs...).Replace(value)
}

// variableWith returns a variable of the app that has a secret, which it adds if there is none.
func (b *blueprint) variableWith(secret string) string {
	for _, name := range slices.Sorted(maps.Keys(b.Env)) {
		if b.Env[name] == secret && word.FindString(name) == name {
			return name
		}
	}
	name := "SECRET"
	for _, own := range slices.Sorted(maps.Keys(b.values)) {
		if b.values[own] == secret {
			name = variableName(own)
		}
	}
	name = "TEMPLATE_" + name
	for b.Env[name] != "" {
		name += "_"
	}
	b.Env[name] = secret
	return name
}
