// Package secretfiles recognizes the files of a source that hold secrets, such as .env files and private keys.
package secretfiles

import (
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"slipway/api/pattern"
	"slipway/internal/dotenv"
	"slipway/source/gitfiles"
)

const (
	// direnvFile is a shell script that exports variables, and npmFile has the settings of npm.
	direnvFile = ".envrc"
	npmFile    = ".npmrc"
)

// These are patterns for the end of a path, and may begin or end with a star.
var (
	envFiles = []string{".env", ".env.*", "*.env", direnvFile}
	// credentialFiles hold secrets, whatever their content.
	credentialFiles = []string{
		"id_rsa", "id_dsa", "id_ecdsa", "id_ed25519", "*.p12", "*.pfx", "master.key",
		".netrc", ".pgpass", ".git-credentials", ".aws/credentials", ".kube/config", ".docker/config.json", "*.tfstate",
		"admin.token", "keyring.json", // of a rack
	}
	// keyFiles may contain a private key, for example the JSON file of a cloud service account.
	keyFiles = []string{"*.pem", "*.key", "*.json"}
)

var (
	// exampleName matches templates that have no real secrets, and the schemas of env files.
	exampleName = pattern.New(`(?:^|[._-])(?:example|sample|template|dist|defaults?|schema)(?:$|[._-])|\.[cm]?[jt]s$`)
	// fixturePath matches the files of tests.
	fixturePath = pattern.New(`(?:^|/)(?:tests?|testdata|spec|fixtures|__tests__|__fixtures__)/|\.env\.test(?:ing)?$`)
	// publicName matches the variables that frameworks put into the pages that they build.
	publicName = pattern.New(`^(?:VITE|NEXT_PUBLIC|PUBLIC|REACT_APP|VUE_APP|GATSBY)_`)
	// harmlessSetting matches assignments that cannot be secrets.
	harmlessSetting = pattern.New(`(?i)^\w*PORT=\d+$|^\w+=(?:|0|1|true|false|development|production|test|localhost)$`)
	// plainValue matches numbers and short words. They are secrets only under a name that secretName matches.
	plainValue = pattern.New(`^(?:-?\d{1,12}(?:\.\d{1,4})?|[A-Za-z]{1,12})$`)
	secretName = pattern.New(`(?i)pass|secret|token|key|auth|cred|salt|pepper|private|sign|seed|hash|licen[sc]e|dsn|` +
		`webhook|pwd?(?:$|_)|(?:^|_)(?:pin|psk|otp|code)(?:$|_)`)
	// exportedValue matches an assignment in a shell script whose value is written out, and not computed or a path.
	exportedValue = pattern.New(`(?m)^[ \t]*(?:export[ \t]+)?(\w+)=["']?([^\s"'$~./\x60][^\s"']*)`)
	urlPassword   = pattern.New(`://[^/\s]*:[^/\s$][^/\s]*@`)
	// npmLogin matches a token or a password that is written out, and not taken from a variable.
	npmLogin = pattern.New(`(?m)^[ \t]*(?:[^\s#;]\S*:)?_(?:authToken|auth|password)[ \t]*=[ \t]*["']?[^\s"'$]`)
)

var thirdPartyDirs = []string{"node_modules", "vendor", "site-packages"}

// IsThirdParty reports whether a path is in a directory of third-party code, which often comes with keys for its tests.
func IsThirdParty(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool {
		return slices.Contains(thirdPartyDirs, part)
	})
}

// IsEnvFile reports whether a file's name says that it has variables.
func IsEnvFile(name string) bool { return endsLike(envFiles, name) }

// IsPublicVariable reports whether JavaScript frameworks read a variable during the build, and show it to visitors.
func IsPublicVariable(name string) bool { return publicName.MatchString(name) }

// MayHoldSecrets reports whether a file's name makes it worth reading.
func MayHoldSecrets(name string) bool {
	base := path.Base(name)
	return (IsEnvFile(name) || endsLike(credentialFiles, name) || endsLike(keyFiles, name) || base == npmFile) &&
		!exampleName.MatchString(base) && !IsThirdParty(name)
}

// searchMax is how many bytes of a file are searched. A private key may follow its certificates.
const searchMax = 64 << 10

// HoldsSecrets reports whether a file for which MayHoldSecrets is true does so.
func HoldsSecrets(name string, content io.Reader) bool {
	text, err := io.ReadAll(io.LimitReader(content, searchMax))
	switch {
	case err != nil:
		return false // packing the file reports the error
	case path.Base(name) == npmFile:
		return npmLogin.MatchString(string(text))
	case path.Base(name) == direnvFile:
		return exportsSecret(string(text))
	case IsEnvFile(name):
		return len(text) == searchMax || hasSecretVariable(string(text))
	}
	return endsLike(credentialFiles, name) || bytes.Contains(text, []byte("PRIVATE KEY-----"))
}

func hasSecretVariable(text string) bool {
	for name, value := range dotenv.Skim(text) {
		if !isHarmless(name, value) {
			return true
		}
	}
	return false
}

func isHarmless(name, value string) bool {
	return IsPublicVariable(name) || harmlessSetting.MatchString(name+"="+value) ||
		plainValue.MatchString(value) && !secretName.MatchString(name)
}

// exportsSecret reports whether a shell script sets a secret. Most of such a script only sets up tools, so a value
// counts only if its name suggests a secret, or if it is a URL with a password.
func exportsSecret(text string) bool {
	for line := range strings.Lines(text) {
		m := exportedValue.FindStringSubmatch(line)
		if m != nil && !isHarmless(m[1], m[2]) && (secretName.MatchString(m[1]) || urlPassword.MatchString(m[2])) {
			return true
		}
	}
	return false
}

// BelongsToProject reports whether a file that seems to hold secrets is part of the project that all its developers
// have. Without a repository, that is assumed of a file such as .env.production if .gitignore could list it and does
// not. It is never assumed of .env itself, which often has secrets before anybody has listed it.
func BelongsToProject(name string, status gitfiles.Status) bool {
	switch {
	case status == gitfiles.Tracked:
		return true
	case status == gitfiles.Ignored:
		return false
	case fixturePath.MatchString(name):
		return true
	}
	base := path.Base(name)
	return status == gitfiles.Unlisted && strings.HasPrefix(base, ".env.") && !strings.HasSuffix(base, ".local")
}

// endsLike reports whether the end of a path matches one of the patterns. It runs for each file of a source, where
// path.Match would be too slow.
func endsLike(patterns []string, name string) bool {
	base := path.Base(name)
	return slices.ContainsFunc(patterns, func(p string) bool {
		if end, ok := strings.CutPrefix(p, "*"); ok {
			return strings.HasSuffix(base, end)
		}
		if start, ok := strings.CutSuffix(p, "*"); ok {
			return strings.HasPrefix(base, start)
		}
		above, ok := strings.CutSuffix(name, p)
		return ok && (above == "" || strings.HasSuffix(above, "/"))
	})
}
