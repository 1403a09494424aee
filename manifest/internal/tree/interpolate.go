package tree

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
)

// Each variable in the text is replaced by a token before the YAML is parsed, and each token by its value afterwards.
// A token is a number between two runes that have no meaning in YAML. So ${NAME} works wherever Convox allows it, such
// as in a flow list, but the parser never sees its value.
const (
	tokenOpen  = '\U0010FFF0'
	tokenClose = '\U0010FFF1'
)

var token = pattern.New(string(tokenOpen) + `([0-9]+)` + string(tokenClose))

// tokenize replaces each ${…} and each $${ by a token, and stores what they stand for.
func (p *parser) tokenize(text string) string {
	var out strings.Builder
	ends := closers(text, true)
	for from := 0; ; {
		at := strings.Index(text[from:], "${")
		if at < 0 {
			return out.String() + text[from:]
		}
		at += from
		end, closed := ends[at+1]
		switch {
		case at > from && text[at-1] == '$':
			// Its } would end a flow map. One after a quote may be meant to.
			if !closed || text[at+2+strings.IndexAny(text[at+2:], "\"'{}")] != '}' {
				end = at + 1
			}
			at--
		case !closed:
			out.WriteString(text[from : at+2])
			from = at + 2
			continue
		}
		p.tokens = append(p.tokens, text[at:end+1])
		out.WriteString(text[from:at] + string(tokenOpen) + strconv.Itoa(len(p.tokens)-1) + string(tokenClose))
		from = end + 1
	}
}

// untokenize replaces each token by what it stands for.
func (p *parser) untokenize(s string) string {
	return token.ReplaceAllStringFunc(s, func(t string) string {
		return p.written(strings.Trim(t, string(tokenOpen)+string(tokenClose)))
	})
}

// written returns what the token with a number stands for.
func (p *parser) written(number string) string {
	i, err := strconv.Atoi(number)
	if err != nil || i >= len(p.tokens) {
		return "${}"
	}
	return p.tokens[i]
}

// names lists the variables in the text, also those in comments.
func (p *parser) names() (all []string) {
	for _, written := range p.tokens {
		all = append(all, NewTemplate(written).Names()...)
	}
	return all
}

// Reference returns the name in a scalar that is only ${NAME}.
func (n *Node) Reference() (name string, ok bool) {
	for _, p := range n.template {
		if p.is && p.operator == "" && n.Source == "${"+p.name+"}" {
			return p.name, true
		}
	}
	return "", false
}

// interpolate sets the text of a scalar, with the values of its variables.
func (p *parser) interpolate(n *Node, y *yaml.Node) error {
	tokens := y.Value
	if !strings.ContainsRune(tokens, tokenOpen) {
		n.Text, n.Source = tokens, tokens
		return p.checkLength(n, len(tokens))
	}
	var source strings.Builder
	at := 0
	for _, m := range token.FindAllStringSubmatchIndex(tokens, -1) {
		written := unquote(p.written(tokens[m[2]:m[3]]), y.Style)
		n.template = append(n.template, piece{text: tokens[at:m[0]]})
		n.template = append(n.template, readTemplate(written, 0, len(written), closers(written, false), 0)...)
		source.WriteString(tokens[at:m[0]] + written)
		at = m[1]
		if err := p.checkLength(n, source.Len()); err != nil {
			return err
		}
	}
	n.template, n.Source = append(n.template, piece{text: tokens[at:]}), source.String()+tokens[at:]
	n.Vars = slices.ContainsFunc(n.template, func(p piece) bool { return p.is })
	n.Text, n.Gaps = n.template.Expand(func(name string, _ bool) (string, bool) {
		value, ok := p.env[name]
		return value, ok
	})
	return p.checkLength(n, max(len(n.Text), len(n.Source)))
}

// yamlEscapes are those of double quotes that Go does not have.
var yamlEscapes = map[byte]rune{
	'0': 0, 'e': 0x1b, ' ': ' ', '/': '/', 'N': 0x85, '_': 0xa0, 'L': 0x2028, 'P': 0x2029,
}

// unquote reads the escapes in a part of a scalar that the YAML parser has not seen.
func unquote(s string, style yaml.Style) string {
	if style&yaml.SingleQuotedStyle != 0 {
		return strings.ReplaceAll(s, "''", "'")
	}
	var out strings.Builder
	for style&yaml.DoubleQuotedStyle != 0 {
		at := strings.IndexByte(s, '\\')
		if at < 0 || at == len(s)-1 {
			break
		}
		out.WriteString(s[:at])
		r, _, rest, err := strconv.UnquoteChar(s[at:], '"')
		if own, ok := yamlEscapes[s[at+1]]; ok {
			r, rest = own, s[at+2:]
		} else if err != nil {
			r, rest = '\\', s[at+1:]
		}
		out.WriteRune(r)
		s = rest
	}
	return out.String() + s
}

// Names lists the variables of a scalar.
func (n *Node) Names() []string { return n.template.Names() }

// Refill gives a scalar other values of its variables.
func (r *Report) Refill(n *Node, lookup Lookup) {
	n.Text, n.Gaps = n.template.Expand(lookup)
	if r.checkLength(n, len(n.Text)) != nil {
		n.Text = ""
	}
	if n.Text != "" {
		n.Kind = Scalar
	}
}

// FileNode returns a scalar for the text of a file with variables, which at names. Refill gives it their values.
func FileNode(at *Node, text string) *Node {
	return &Node{
		Kind: Scalar, Line: at.Line, Path: at.Path, Source: text, Vars: true, Encrypted: true, template: NewTemplate(text),
	}
}

// WithVariables calls visit for each scalar with variables at or below n.
func (n *Node) WithVariables(visit func(*Node)) {
	if n == nil {
		return
	}
	if n.Vars {
		visit(n)
	}
	for _, item := range n.Items {
		item.WithVariables(visit)
	}
	for _, f := range n.Fields {
		f.Value.WithVariables(visit)
	}
}

func (r *Report) checkLength(n *Node, length int) error {
	if length <= TextMax {
		return nil
	}
	r.Problem(n, "%sa text of more than %d bytes, variables counted with their values", prefix(n.Path), TextMax)
	return errTooLarge
}
