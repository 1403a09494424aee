package detect

import (
	"slices"
	"strings"
)

// An app that signs with a secret from its source works, so nothing else tells its owner.

const (
	// signingCall matches a call up to the argument that is the secret for tokens or cookies.
	signingCall = `(?:SignedString|NewCookieStore|cookie\.NewStore|cookieParser|SymmetricSecurityKey|hmacShaKeyFor|` +
		`Algorithm\.HMAC\d+|EncodingKey::from_secret)\(|` +
		`(?:jwt\.(?:sign|encode)|JWT(?:\.|::)encode|\.signWith)\(\s*(?:[$\w.]+|\{[^{}]*\}),`
	// signing has the words of a source with a use for such a secret.
	signing = "jwt|jsonwebtoken|securitykey|-session|sessionmiddleware|session::cookie|:sessions|cookieparser|" +
		"createcookie|cookiestore|cookie.newstore|from flask|installed_apps|cookievalidationkey"
	// fixedText matches a text that is a whole value, also as bytes.
	fixedText = `(?:\[\]byte\(|[\w.]*(?:GetBytes|SecretStr|Buffer\.from)\(|new TextEncoder\(\)\.encode\(|\[|b)?` +
		`(?:"([^"\n]+)"|'([^'\n]+)')(?m: *(?:[,;)\]}#/]|$)|u8|\.(?:getBytes|toByteArray|as_|to_|into|freeze))`
	// secretName matches the names of such secrets, in lower case and without separators.
	secretName = `^(?:my|default|app)?(?:(?:jwt|session|cookie|auth|access|refresh|token|hmac|signing)*secrets?` +
		`(?:(?:or)?key|string|bytes)?|(?:jwt|hmac|signing|cookievalidation|(?:jwt|token)sign(?:ing)?)key)$`
)

// checkSecrets names the files that have the secret with which the app signs, unless a generated one replaces it.
func (l *detector) checkSecrets() {
	s := l.signer()
	if s == nil {
		return
	}
	var found []string
	for name, text := range l.sources(programEndings...) {
		replaced := l.ownSettings && l.has("manage.py") && strings.Contains(name, "settings")
		if !replaced && inProduction(strings.Replace(name, ".config.", ".", 1)) && s.hasSecret(name, text) {
			found = append(found, name)
		}
	}
	for _, name := range l.settingsFiles() {
		const entry = `(?m)^\s*"?(?:[\w-]+\.)*([\w-]+)"? *[:=] *["']?[^\s"'$%<{\[#]`
		if slices.ContainsFunc(findAll(entry, withoutForeign(l.code(name))), func(key string) bool {
			return !l.overrides(key) && s.isSecret(key)
		}) {
			found = append(found, name)
		}
	}
	if len(found) > 0 {
		l.doubt("a secret for tokens or sessions is in the source (%s), so its readers can forge them: read it from a "+
			"variable, and list that under generate in slipway.yml", some(found))
	}
}

// signer is an app that signs tokens or cookies.
type signer struct {
	*detector

	arguments []string // the folded names of the secrets that its calls get
}

// signer returns nil for an app that signs nothing.
func (l *detector) signer() *signer {
	const argument = `(?:` + signingCall + `)\s*(?:\[\]byte\(|[\w.]*GetBytes\()?(?:\w+\.)*(\w\w+(?i:key|secret))\b`
	s, signs := &signer{detector: l}, false
	for name, text := range l.sources(programEndings...) {
		if hasWord(text, strings.Split(signing, "|")...) && inProduction(name) {
			signs = true
			for _, name := range findAll(argument, text) {
				s.arguments = append(s.arguments, folded(name))
			}
		}
	}
	if !signs {
		return nil
	}
	return s
}

// hasWord reports whether a text has one of some words, in any case. It is much faster than a pattern.
func hasWord(text string, words ...string) bool {
	text = strings.ToLower(text)
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

// withoutForeign returns a text without the names of secrets that belong to a login at another service.
func withoutForeign(text string) string {
	const foreign = `(?i:stripe|captcha|aws|\bs3|sqs|minio|oauth|client[_-]?id|access[_-]?key)` +
		`[^;}\n]*(?:\n[ \t"']*)?\bsecret`
	if !strings.Contains(text, "secret") {
		return text
	}
	return compiled(foreign).ReplaceAllString(text, "other")
}

// hasSecret reports whether a source gives a fixed text to a call that signs, or to the name of such a secret.
func (s *signer) hasSecret(file, text string) bool {
	const (
		assigned = `(\w+)["'\]]*(?: *: *[&\w\[\]]+| +string)? *(?:=>|:?=|:) *`
		setting  = `(?:set :|define\(["']|app\.set\(["'])(\w+)["']?, *`
		// orElse is a variable that has the text as its default.
		orElse = `(?:[\w.]*(?i:env)[\w.]*(?:[(\[]["']\w+["'][)\]]? *(?:,|or|\|\||\?\?)| (?:\|\||\?\?)) *)?`
		named  = `(?:` + assigned + `|` + setting + `)` + orElse + `(?:` + fixedText + `|(?:pkg|package\w*)\.name\b)`
	)
	if !hasWord(text, "secret", "key", "jwt", "sign", "cookie", "hmac") {
		return false
	}
	text = withoutForeign(withoutDevelopment(text))
	// Elsewhere, the bare name "secret" can mean anything.
	related := hasWord(file, "conf", "const", "setting", "key", "secret", "auth", "token") ||
		hasWord(file+text, "jwt", "jsonwebtoken", "session", "cookie")
	for line := range strings.Lines(text) {
		if !hasWord(line, "secret", "key") {
			continue
		}
		for _, found := range compiled(named).FindAllStringSubmatch(line, -1) {
			name, value := found[1]+found[2], found[3]+found[4]
			if !s.reads(value) && !matches(`[$#{]\{|^/|\.(?:pem|key)$`, value) && s.isSecret(name) &&
				(related || folded(name) != "secret") && !s.replaces(name, text) {
				return true
			}
		}
	}
	return matches(`(?:`+signingCall+`)\s*`+fixedText, text)
}

// isSecret reports whether a name is one for such a secret.
func (s *signer) isSecret(name string) bool {
	return matches(secretName, folded(name)) || slices.Contains(s.arguments, folded(name))
}

func folded(name string) string { return strings.ToLower(compiled(`[_-]`).ReplaceAllString(name, "")) }

// replaces reports whether a source also fills a name from a variable that the manifest has.
func (s *signer) replaces(name, text string) bool {
	if strings.Contains(text, "Settings):") && s.overrides(name) { // each field is a variable
		return true
	}
	variables := findAll(`\b`+name+`\b.*?(?i:env)[\w.]*?\W+([A-Z][A-Z0-9_]+)\b`, unwrapped(text))
	return slices.ContainsFunc(variables, func(v string) bool { return s.env[v].generated || s.env[v].required })
}
