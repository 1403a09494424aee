package templates

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"

	"slipway/api/pattern"
)

// variable is one in a text of a Compose file: ${name operator operand}.
type variable struct{ name, operator, operand, written string }

var (
	variableStart = pattern.New(`\$(\$|\{|[A-Za-z_]\w*)`)
	variableParts = pattern.New(`(?s)^(\w+)(:?[-+?])?(.*)$`)
)

// nestingMax limits the defaults in defaults that are looked at.
const nestingMax = 8

// replaceVariables replaces each variable of a text. by sees those in defaults first.
func replaceVariables(text string, depth int, by func(variable) string) string {
	var b strings.Builder
	for at := variableStart.FindStringIndex(text); at != nil; at = variableStart.FindStringIndex(text) {
		end := at[1]
		for open := strings.Count(text[at[0]:end], "{"); open > 0 && end < len(text); end++ {
			open += strings.Count(text[end:end+1], "{") - strings.Count(text[end:end+1], "}")
		}
		written := text[at[0]:end]
		b.WriteString(text[:at[0]])
		text = text[end:]
		m := variableParts.FindStringSubmatch(strings.TrimSuffix(strings.TrimPrefix(written[1:], "{"), "}"))
		if m == nil || m[2] == "" && m[3] != "" || depth > nestingMax {
			b.WriteString(written)
			continue
		}
		v := variable{m[1], m[2], replaceVariables(m[3], depth+1, by), written}
		if v.operator != "" {
			v.written = "${" + v.name + v.operator + v.operand + "}"
		}
		b.WriteString(by(v))
	}
	return b.String() + text
}

// escape returns a text in which Compose finds no variable.
func escape(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// secretMax limits the length of a generated value.
const secretMax = 4096

func randomBytes(n int) []byte {
	b := make([]byte, min(max(n, 1), secretMax))
	rand.Read(b) // never fails
	return b
}

// randomText returns small letters and digits, of which the first is a letter, so that it can be the name of a user.
func randomText(n int) string {
	const letters = "abcdefghijklmnopqrstuvwxyz234567"
	b := randomBytes(n)
	for i := range b {
		b[i] = letters[b[i]%32]
	}
	b[0] = letters[b[0]%26]
	return string(b)
}

func randomHex(n int) string { return hex.EncodeToString(randomBytes(n))[:min(max(n, 1), secretMax)] }

func randomBase64(bytes int) string { return base64.StdEncoding.EncodeToString(randomBytes(bytes)) }

// signedToken returns a JSON web token.
func signedToken(secret, claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode([]byte(claims))
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(signed))
	return signed + "." + encode(mac.Sum(nil))
}
