package manifest

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// A manifest can have values that may be secret written into it, such as the defaults of variables. The manifest of a
// Compose file gets them from variables instead, and callers who may not read variables do not see them.

// FileValuePrefix begins the names of the variables that hold the values written in a Compose file. They belong to the
// build that was made from the file, and no service receives them under these names.
const FileValuePrefix = "COMPOSE_VALUE_"

// IsFileValue reports whether a variable holds a value of a Compose file.
func IsFileValue(name string) bool { return strings.HasPrefix(name, FileValuePrefix) }

// FileValues returns the values of a Compose file that a manifest uses, out of an environment.
func FileValues(text string, env map[string]string) map[string]string {
	used := map[string]string{}
	for _, name := range fileValue.FindAllString(text, -1) {
		if value, ok := env[name]; ok {
			used[name] = value
		}
	}
	return used
}

var fileValue = pattern.New(FileValuePrefix + `\w+`)

// WithoutFileValues returns the variables of an environment that do not come from a Compose file.
func WithoutFileValues(env map[string]string) map[string]string {
	own := map[string]string{}
	maps.Copy(own, env)
	maps.DeleteFunc(own, func(name, _ string) bool { return IsFileValue(name) })
	return own
}

// ValuePlace is where a manifest has a value.
type ValuePlace struct {
	// Keys lead to the value. The last is the name of its variable or its config, if it has one.
	Keys []string
	// Login means that it is a password hash under http.auth.
	Login bool
}

// The places that can have secrets. Keys are joined by spaces.
var (
	assignmentPlace = pattern.New(`^(\S+ \S+ (initContainer )?)?environment$|^services \S+ build args$`)
	valuePlace      = pattern.New(`^services \S+ (variables|build secrets) |^configs \S+ value$|` +
		`^resources \S+ (login|options) (rootP|p)assword$`)
	loginPlace   = pattern.New(`^services \S+ http auth `)
	commandPlace = pattern.New(`^\S+ \S+ (\S+ )?(command|entrypoint|arguments|postStart|preStop)$|^services \S+ hooks `)
)

const secretWords = `pass|secret|token|key|auth|credential`

var (
	// Most of a command says what runs, so only the words that look like credentials count.
	secretFlag = pattern.New(`(?i)^(-[ap]|--?[\w.-]*(` + secretWords + `)[\w.-]*)$`)
	secretWord = pattern.New(`(?i)(` + secretWords + `)\S*[=: ]+\S|://[^/\s]*:[^/\s]*@|(^|\s)(-p\S|-[apu] \S)`)
	// portOrPath matches a -p that is not followed by a password.
	portOrPath = pattern.New(`(^|\s)-p (([\d.]+:)?\d{1,5}|\.{0,2}/\S*)(\s|$)`)
	// separator matches what only joins variables, as in ${USER}:${PASSWORD}.
	separator = pattern.New(`^[\s:/@,=.-]{0,3}$`)
)

// ReplaceValues replaces the values that may be secret in a parsed manifest, and reports whether it had any. Variables
// stay, so replace gets the parts between them, and their defaults.
func ReplaceValues(root *yaml.Node, replace func(at ValuePlace, value string) string) bool {
	r := replacer{replace: replace, visited: map[visit]bool{}, replaced: map[*yaml.Node]bool{}}
	r.walk(root, nil, "")
	return len(r.replaced) > 0
}

type replacer struct {
	replace  func(ValuePlace, string) string
	visited  map[visit]bool
	replaced map[*yaml.Node]bool
}

// visit is a node at one place. Aliases give a node several.
type visit struct {
	n     *yaml.Node
	place string
}

// walk visits a node. before is the item before it in a list.
func (r *replacer) walk(n *yaml.Node, keys []string, before string) {
	const deepest = 5
	at := visit{n, strings.Join(keys, " ")}
	if len(keys) > deepest || r.visited[at] {
		return
	}
	r.visited[at] = true
	switch n.Kind {
	case yaml.AliasNode:
		r.walk(n.Alias, keys, before)
	case yaml.ScalarNode:
		r.scalar(n, keys, before)
	case yaml.MappingNode:
		if at.place == "configs" {
			keys = []string{"configs", configID(n)}
		}
		for pair := range slices.Chunk(n.Content, 2) {
			if key := pair[0].Value; key == "<<" {
				r.walk(pair[1], keys, "")
			} else {
				r.walk(pair[1], append(slices.Clone(keys), key), "")
			}
		}
	default:
		for _, item := range n.Content {
			written := item.Value
			r.walk(item, keys, before)
			before = written
		}
	}
}

func configID(n *yaml.Node) string {
	for pair := range slices.Chunk(n.Content, 2) {
		if pair[0].Value == "id" && !strings.ContainsAny(pair[1].Value, " \t\r\n\f") && pair[1].Value != "" {
			return pair[1].Value
		}
	}
	return "config"
}

func (r *replacer) scalar(n *yaml.Node, keys []string, before string) {
	at, prefix, text := ValuePlace{Keys: keys}, "", n.Value
	switch place := strings.Join(keys, " "); {
	case r.replaced[n] || n.ShortTag() == "!!null":
		return
	case assignmentPlace.MatchString(place):
		name, value, _ := strings.Cut(text, "=")
		at.Keys, prefix, text = append(slices.Clone(keys), name), name+"=", value
	case valuePlace.MatchString(place):
	case loginPlace.MatchString(place):
		if at.Login, _ = values.PasswordHash(text); !at.Login {
			return
		}
	case !commandPlace.MatchString(place):
		return
	case !hasCredential(before, text):
		return
	}
	next := tree.NewTemplate(text).ReplaceText(func(part string) string {
		if separator.MatchString(part) {
			return part
		}
		return r.replace(at, part)
	})
	if next != text {
		n.Value, n.Tag, n.Style, r.replaced[n] = prefix+next, "!!str", yaml.DoubleQuotedStyle, true
	}
}

// hasCredential reports whether a command, or its word that follows before, seems to contain a credential.
func hasCredential(before, text string) bool {
	if secretWord.MatchString(portOrPath.ReplaceAllString(text, " ")) {
		return true
	}
	return secretFlag.MatchString(before) && !strings.HasPrefix(text, "-") && !portOrPath.MatchString(before+" "+text)
}

// Hidden stands for a value that a caller may not see. It is valid in every place.
const Hidden = "HIDDEN"

// HideValues returns a manifest without the values that may be secret.
func HideValues(text string) string { return HideEachValue(text, func(name, value string) {}) }

// HideEachValue is HideValues, and calls hidden with each value and the name of its variable or its key.
func HideEachValue(text string, hidden func(name, value string)) string {
	const unreadable = "# Only deployers can see this manifest, because it may contain secrets.\n"
	var doc yaml.Node
	if yaml.Unmarshal([]byte(text), &doc) != nil { // YAML does not allow [${NAME}]
		if doc = (yaml.Node{}); yaml.Unmarshal([]byte(withoutBraces(text)), &doc) != nil {
			return unreadable
		}
	}
	hide := func(at ValuePlace, value string) string {
		hidden(at.Keys[len(at.Keys)-1], value)
		return Hidden
	}
	if !ReplaceValues(&doc, hide) {
		return text
	}
	var b strings.Builder
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if e.Encode(&doc) != nil || e.Close() != nil {
		return unreadable
	}
	return b.String()
}

var innerVariable = pattern.New(`\$\{(\w*)[^{}\n]*\}`)

// withoutBraces writes each variable of a text as $NAME.
func withoutBraces(text string) string {
	for innerVariable.MatchString(text) {
		text = innerVariable.ReplaceAllString(text, "$$$1")
	}
	return text
}
