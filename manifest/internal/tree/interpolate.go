package tree

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// Each variable in the text is replaced by a token before the YAML is parsed, and each token by its value afterwards.
// A token is a number between two runes that have no meaning in YAML. So ${NAME} works wherever Convox allows it, such
// as in a flow list, but the parser never sees its value.
const (
	tokenOpen  = '\U0010FFF0'
	tokenClose = '\U0010FFF1'
)

var (
	variable   = regexp.MustCompile(`\$\{([^}\n]*)\}`)
	token      = regexp.MustCompile(string(tokenOpen) + `([0-9]+)` + string(tokenClose))
	simpleName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
)

// tokenize replaces each ${NAME} by a token and stores the names.
func (p *parser) tokenize(text string) string {
	return variable.ReplaceAllStringFunc(text, func(s string) string {
		p.vars = append(p.vars, s[2:len(s)-1])
		return string(tokenOpen) + strconv.Itoa(len(p.vars)-1) + string(tokenClose)
	})
}

// untokenize replaces each token by its ${NAME}.
func (p *parser) untokenize(s string) string {
	return token.ReplaceAllStringFunc(s, func(t string) string {
		return "${" + p.variable(strings.Trim(t, string(tokenOpen)+string(tokenClose))) + "}"
	})
}

// variable returns the name of the variable with a token's number.
func (p *parser) variable(number string) string {
	i, err := strconv.Atoi(number)
	if err != nil || i >= len(p.vars) {
		return ""
	}
	return p.vars[i]
}

// Reference returns the name in a scalar that is only ${NAME}.
func (n *Node) Reference() (name string, ok bool) {
	m := variable.FindStringSubmatch(n.Source)
	if !n.Vars || m == nil || m[0] != n.Source {
		return "", false
	}
	return m[1], true
}

// interpolate sets the text of a scalar, with the values of its variables. Values are not expanded again: ${NAME} in a
// value stays as it is.
func (p *parser) interpolate(n *Node, tokens string) error {
	if !strings.ContainsRune(tokens, tokenOpen) {
		n.Text, n.Source = tokens, tokens
		return p.checkLength(n, len(tokens))
	}
	n.Vars = true
	var text, source strings.Builder
	at := 0
	for _, m := range token.FindAllStringSubmatchIndex(tokens, -1) {
		name := p.variable(tokens[m[2]:m[3]])
		value, ok := p.env[name]
		if !ok {
			n.unset = cmp.Or(n.unset, name)
			p.warnMissing(n, name)
		}
		text.WriteString(tokens[at:m[0]] + value)
		source.WriteString(tokens[at:m[0]] + "${" + name + "}")
		at = m[1]
		if err := p.checkLength(n, max(text.Len(), source.Len())); err != nil {
			return err
		}
	}
	n.Text, n.Source = text.String()+tokens[at:], source.String()+tokens[at:]
	return p.checkLength(n, max(len(n.Text), len(n.Source)))
}

func (p *parser) checkLength(n *Node, length int) error {
	if length <= scalarMax {
		return nil
	}
	p.Problem(n, "%sa text of more than %d bytes, variables counted with their values", prefix(n.Path), scalarMax)
	return errTooLarge
}

func (p *parser) warnMissing(n *Node, name string) {
	if simpleName.MatchString(name) {
		p.Warn(n, "%s: ${%s} is empty, the environment has no %s", n.Path, name, name)
		return
	}
	p.Warn(n, "%s: %s is empty, only a plain ${NAME} is replaced: there are no defaults or other operators",
		n.Path, Quote("${"+name+"}"))
}
