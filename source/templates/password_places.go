package templates

import (
	"iter"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
)

var (
	passwordName = pattern.New(`(?i)(PASS(WORD|WD|PHRASE)(_HASH)?|(^|[_.-])(PASS|PWD)|REQUIREPASS)$`)
	keyName      = pattern.New(`(?i)(SECRET|SECRET_?(ACCESS_)?KEY(_BASE)?|TOKEN|_SALT|` +
		`(^|_)(API|APP|ADMIN|CREDS|CRYPTO|ENC|ENCRYPTION|JWT|MASTER|PRIVATE|ROLE|SESSION|SIGNING)_KEY)$`)
	// foreignName matches what is public on purpose, or stands in for an account with another provider.
	foreignName = pattern.New(`(?i)PUBLIC|SMTP|MAIL|OAUTH2?_\w+_CLIENT|GITHUB|GOOGLE|OPENAI|OPENROUTER|STRIPE`)
	// noSecret matches flags, paths, texts with an unknown part, and the password that RabbitMQ has without being told.
	noSecret = pattern.New(`(?i)^(|true|false|yes|no|on|off|null|none|enabled|disabled|[01]|guest|""|'')$|` +
		`^[.@]?/|^\w+://|\$[{(]|^\$\w*$|\{\{`)
	databasePassword = pattern.New(`^(POSTGRES|MYSQL|MARIADB)_PASSWORD$`)
	plainWord        = pattern.New(`^[a-z]{1,9}$`)
	namesSomething   = pattern.New(`(?i)(USER|NAME|LOGIN|DB|DATABASE|HOST|BUCKET|ACCESS_?KEY|_ID)$`)
	hasHash          = pattern.New(`(?m)^[^#\n]*` + // a comment may have an example
		`\$\$(2[aby]\$\$\d\d\$\$[\w./]{53}|argon2\w*\$\$v=\d+\$\$[\w=,]+\$\$[\w+/]{8,})`)
)

// isSecret reports whether a setting holds a password or a key.
func isSecret(name, value string) bool {
	return (passwordName.MatchString(name) || keyName.MatchString(name)) && !foreignName.MatchString(name) &&
		!noSecret.MatchString(value) && (passwordName.MatchString(name) || !number.MatchString(value))
}

var (
	number = pattern.New(`^\d{1,7}$`)
	// derived matches a token or a hash, and derivedName a key that belongs to another one. Random text replaces neither.
	derived     = pattern.New(`^(eyJ[\w-]+\.|\$\w+\$|-----BEGIN)`)
	derivedName = pattern.New(`(?i)(_HASH|PRIVATE_KEY)$`)
	hexKey      = pattern.New(`^[0-9a-fA-F]{16,}$`)
	base64Key   = pattern.New(`^(base64:)?([\w+/-]{20,})(=+)$`)
	simple      = pattern.New(`^[a-z0-9_-]+$`)
)

// secretLike generates a secret in the format of a published one; "" if it cannot be generated.
func secretLike(name, value string) string {
	switch m := base64Key.FindStringSubmatch(value); {
	case derived.MatchString(value) || derivedName.MatchString(name):
		return ""
	case hexKey.MatchString(value):
		return randomHex(len(value))
	case m != nil:
		return m[1] + randomText(len(m[2])-1) + "A" + m[3] // the bits before the padding must be zero
	case !passwordName.MatchString(name) && len(value) >= 16: // a cipher may need exactly this length
		return randomText(len(value))
	case !passwordName.MatchString(name):
		return randomText(32)
	case simple.MatchString(value):
		return randomText(24)
	}
	return randomText(21) + "A7_" // the app may require several kinds of characters
}

// texts iterates over the values that may have a password. For an argument in a list, it also returns the text of the
// flag before it.
func (p *project) texts() iter.Seq2[*node, string] {
	return func(yield func(*node, string) bool) {
		more := true
		var walk func(n *node, flag string)
		walk = func(n *node, flag string) {
			if n.String() != "" {
				more = more && yield(n, flag)
			}
			for _, value := range n.entries() {
				walk(value, "")
			}
			flag = ""
			for _, item := range n.items() {
				walk(item, flag)
				flag = ""
				if item.is(yaml.ScalarNode) && flagOnly.MatchString(item.Value) {
					flag = " " + item.Value + " "
				}
			}
		}
		for _, s := range p.services() {
			for _, key := range []string{"environment", "command", "entrypoint", "healthcheck"} {
				walk(s.get(key), "")
			}
		}
		for _, config := range p.root.get("configs").entries() {
			walk(config.get("content"), "")
		}
	}
}

// written matches a password as a text has it: a variable, or a word.
const written = `(\$\{[^{}]*\}|[^\s"'\\;,&@()<>/][^\s"'\\;,&@()<>]*)`

var (
	flagOnly = pattern.New(`^--?[\w-]+$`)
	// The patterns that find a password which only a command or a file has. Their groups are its name and its value.
	serverFlag = pattern.New(`--(requirepass)[= ]+["']?` + written)
	configLine = pattern.New(`(?im)^\s*["']?([\w.-]*password)["']?\s*[:=]\s*(?:["']([^\s"'$]+)["']|([\w@!+-]+)),?\s*$`)
	// places match where a command, a URL or a configuration has a password, which is their only group.
	places = []*pattern.Pattern{
		pattern.New(`(?:://|^|[\s"'=])(?:\$\{[^{}]*\}|[\w.-])*:` + written + `@`),
		pattern.New(`(?i)(?:pass(?:word|wd)?|pwd|secret|secret_?(?:access_)?key|token)["']?[ \t]*(?:=>|[=:>])[ \t]*["']?` +
			written),
		pattern.New(`(?i)(?:\s--[\w-]*(?:pass(?:word)?|masterauth|secret)|\s-a) +["']?` + written),
		pattern.New(`(?i)(?:password|identified(?: with \w+)? by) +\\?["']` + written),
		pattern.New(`(?m)(?:(?:mysql|mariadb|mongo)[^\n]*\s|^ ?)-p ?["']?` + written),
		pattern.New(`\s(?:-u|--user) +["']?[^\s:]+:` + written),
		pattern.New(`(?:alias set|host add) +\S+ +\S+ +\S+ +["']?` + written), // MinIO's client
	}
)

// declaration is a password that a command or a configuration file sets.
type declaration struct{ name, written string }

func declarations(text string) (all []declaration) {
	for _, m := range append(serverFlag.FindAllStringSubmatch(text, -1), configLine.FindAllStringSubmatch(text, -1)...) {
		all = append(all, declaration{m[1], strings.Join(m[2:], "")})
	}
	return all
}

// replaceInPlaces replaces what a text has where a password belongs. by returns "" for what stays.
func replaceInPlaces(text string, by func(written string) string) string {
	for _, place := range places {
		for _, at := range slices.Backward(place.FindAllStringSubmatchIndex(text, -1)) {
			if instead := by(text[at[2]:at[3]]); instead != "" {
				text = text[:at[2]] + instead + text[at[3]:]
			}
		}
	}
	return text
}

// replaceWord replaces a value wherever it is not a part of a longer word, a path or the name of a setting.
func replaceWord(text, value, instead string) string {
	whole := regexp.MustCompile(`(?:^|[^\w./$-])(` + regexp.QuoteMeta(value) + `)(?:$|[^\w.:=-])`)
	for _, at := range slices.Backward(whole.FindAllStringSubmatchIndex(text, -1)) {
		text = text[:at[2]] + instead + text[at[3]:]
	}
	return text
}
