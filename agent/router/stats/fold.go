package stats

import "strings"

const (
	// patternMax limits a pattern in bytes, and depthMax in segments. The rest of a longer path becomes "/*".
	patternMax = 128
	depthMax   = 8
	// A name has at most nameMax bytes and wordsMax words. Anything longer is a slug or a token.
	nameMax  = 64
	wordsMax = 4
)

// fold appends the pattern of a request to b. A segment is kept only if it looks like a name that a programmer chose,
// so the only bytes that a visitor can put into a pattern are ASCII letters, digits and "-_.".
func fold(b []byte, method, target string) []byte {
	b = append(append(b, knownMethod(method)...), ' ')
	path, _ := cutByte(target, '?')
	extension := staticExtension(path)
	limit := depthMax
	if extension != "" { // files are grouped by their top directory and their type
		path = path[:strings.LastIndexByte(path, '/')+1]
		limit = 1
	}
	depth := 0
	secret := false
	for path != "" {
		var segment string
		segment, path = cutByte(path, '/')
		if segment == "" {
			continue
		}
		if !isName(segment) || secret && !isAction(segment) {
			segment = ":id"
		}
		if depth == limit || len(b)+len(segment) > patternMax-len("//*") {
			return append(append(b, "/*"...), extension...)
		}
		b = append(append(b, '/'), segment...)
		secret = precedesSecret(segment)
		depth++
	}
	switch {
	case extension != "":
		return append(append(b, "/*"...), extension...)
	case depth == 0:
		return append(b, '/')
	}
	return b
}

// cutByte is strings.Cut for one byte. On texts this short, an inlined loop is faster.
func cutByte(s string, separator byte) (before, after string) {
	for i := range len(s) {
		if s[i] == separator {
			return s[:i], s[i+1:]
		}
	}
	return s, ""
}

func knownMethod(method string) string {
	switch method {
	case "GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS", "QUERY", "PROPFIND", "REPORT":
		return method
	}
	return "OTHER"
}

// staticExtension returns the extension of a path that names a static file, or "".
func staticExtension(path string) string {
	tail := path[max(0, len(path)-len(".woff2")):]
	dot := strings.LastIndexByte(tail, '.')
	if dot < 0 {
		return ""
	}
	switch tail[dot:] {
	case ".js", ".mjs", ".css", ".map", ".wasm", ".png", ".jpg", ".jpeg", ".gif", ".svg", ".webp", ".avif", ".ico",
		".woff", ".woff2", ".ttf", ".mp3", ".mp4", ".webm", ".pdf", ".zip", ".docx", ".xlsx":
		return tail[dot:]
	}
	return ""
}

// precedesSecret reports whether the next segment is usually a secret, even if it reads like a word.
func precedesSecret(segment string) bool {
	switch segment {
	case "token", "tokens", "key", "keys", "secret", "secrets", "reset", "reset-password", "reset_password",
		"password-reset", "password_reset", "password_resets", "invite", "invites", "invitation", "invitations", "confirm",
		"verify", "verify-email", "activate", "unsubscribe", "magic", "magic-link", "share", "session", "sessions":
		return true
	}
	return false
}

// isAction reports whether a segment is a common name of a page in the place of such a secret.
func isAction(segment string) bool {
	switch segment {
	case "new", "create", "edit", "done", "refresh", "revoke", "verify", "confirm":
		return true
	}
	return false
}

// isName reports whether a segment consists of a few words, such as "order-items" or "shop.v1.Cart".
func isName(segment string) bool {
	if len(segment) > nameMax {
		return false
	}
	if isWord(segment) || isTerm(segment) {
		return true
	}
	words := 0
	start := 0
	for i := 0; i <= len(segment); i++ {
		if i < len(segment) && segment[i] != '-' && segment[i] != '_' && segment[i] != '.' {
			continue
		}
		if word := segment[start:i]; word != "" {
			if !isWord(word) && !isTerm(word) {
				return false
			}
			words++
		}
		start = i + 1
	}
	return words > 0 && words <= wordsMax
}

// Sets of lower-case letters, with one bit for each.
const (
	vowels     uint32 = 1 | 1<<('e'-'a') | 1<<('i'-'a') | 1<<('o'-'a') | 1<<('u'-'a') | 1<<('y'-'a')
	hexLetters uint32 = 1<<6 - 1
)

// isWord reports whether text is pronounceable, and in lower case or camel case. Random letters seldom are.
func isWord(text string) bool {
	const runMax, consonantsMax, long = 18, 5, 12
	var capitals, run, consonants, voiced int
	var seen uint32
	for i := range len(text) {
		c := text[i]
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
			capitals++
			run, consonants = 0, 0
		}
		if c < 'a' || c > 'z' {
			return false
		}
		letter := uint32(1) << (c - 'a')
		seen |= letter
		run++
		consonants++
		if letter&vowels != 0 {
			consonants = 0
			voiced++
		}
		if run > runMax || consonants > consonantsMax {
			return false
		}
	}
	hex := len(text) >= 8 && seen&^hexLetters == 0
	return !hex && 4*capitals <= len(text)+1 && (len(text) < long || 5*voiced >= len(text))
}

// isTerm reports whether text is a version, or a common term with a digit. Other words with digits are IDs.
func isTerm(text string) bool {
	switch text {
	case "oauth2", "auth0", "saml2", "2fa", "s3", "i18n", "k8s", "b2b", "v1alpha1", "v1beta1":
		return true
	}
	return (len(text) == 2 || len(text) == 3) && text[0] == 'v' && isDigit(text[1]) && isDigit(text[len(text)-1])
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
