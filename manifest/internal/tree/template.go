package tree

import (
	"strings"

	"slipway/api/pattern"
)

// nestedMax is how deep defaults can be nested.
const nestedMax = 16

// Template is a text with variables.
type Template []piece

// piece is plain text, or one ${…}.
type piece struct {
	text string // the plain text, or what is between the braces
	is   bool   // it is a variable
	// name, operator and word are the parts of NAME:-word. If there is no operator, name is the whole text.
	name, operator string
	word           Template
}

// Lookup returns the value of a variable. plain is false if an operator follows its name.
type Lookup func(name string, plain bool) (value string, ok bool)

// Gap is a variable that a text needs, and that has no value.
type Gap struct {
	Name string
	// Required is set for ${NAME:?why}. Why is as written.
	Required bool
	Why      string
}

var operation = pattern.New(`^([A-Za-z_][A-Za-z0-9_.]*)(:?[-?+])`)

// closers returns for each { of a text where the } is that closes it. With byLine, that must be on the same line.
func closers(text string, byLine bool) map[int]int {
	all, open := map[int]int{}, []int(nil)
	for i := range len(text) {
		switch last := len(open) - 1; {
		case text[i] == '\n' && byLine:
			open = open[:0]
		case text[i] == '{':
			open = append(open, i)
		case text[i] == '}' && last >= 0:
			all[open[last]], open = i, open[:last]
		}
	}
	return all
}

// NewTemplate reads the variables of a text. $${ stands for ${, and so does a ${ that nothing closes.
func NewTemplate(text string) Template {
	return readTemplate(text, 0, len(text), closers(text, true), 0)
}

func readTemplate(text string, from, to int, ends map[int]int, depth int) (t Template) {
	for {
		at := strings.Index(text[from:to], "${")
		if at < 0 {
			return append(t, piece{text: text[from:to]})
		}
		at += from
		end, closed := ends[at+1]
		switch {
		case at > from && text[at-1] == '$':
			t, from = append(t, piece{text: text[from:at]}, piece{text: "{"}), at+2
		case !closed || end >= to:
			t, from = append(t, piece{text: text[from : at+2]}), at+2
		default:
			v := piece{is: true, text: text[at+2 : end], name: text[at+2 : end]}
			if m := operation.FindStringSubmatch(v.text); m != nil && depth < nestedMax {
				v.name, v.operator = m[1], m[2]
				v.word = readTemplate(text, at+2+len(m[0]), end, ends, depth+1)
			}
			t, from = append(t, piece{text: text[from:at]}, v), end+1
		}
	}
}

// Names lists the variables of a text, also those in defaults.
func (t Template) Names() (names []string) {
	for _, p := range t {
		if p.operator == "-" { // see Expand
			names = append(names, p.text)
		}
		if p.is {
			names = append(append(names, p.name), p.word.Names()...)
		}
	}
	return names
}

// ReplaceText writes a template with something else for its plain parts, which include the defaults of its variables.
func (t Template) ReplaceText(replace func(string) string) string {
	var out, plain strings.Builder
	flush := func() {
		if plain.Len() > 0 {
			out.WriteString(replace(plain.String()))
			plain.Reset()
		}
	}
	for _, p := range t {
		if !p.is {
			plain.WriteString(p.text)
			continue
		}
		flush()
		if p.operator == "" || strings.HasSuffix(p.operator, "?") {
			out.WriteString("${" + p.text + "}")
		} else {
			out.WriteString("${" + p.name + p.operator + p.word.ReplaceText(replace) + "}")
		}
	}
	flush()
	return out.String()
}

// Expand returns the text with the values of its variables. Values are not expanded again. It stops soon after the text
// has become longer than TextMax.
func (t Template) Expand(lookup Lookup) (text string, gaps []Gap) {
	e := expansion{lookup: lookup}
	e.add(t)
	return e.text.String(), e.gaps
}

type expansion struct {
	lookup Lookup
	text   strings.Builder
	gaps   []Gap
	blanks []string // the variables that were filled in, but hold nothing
}

// Unfilled returns the variables that a scalar needs and that are unset or blank in env. One that is written as
// ${NAME:-} is not needed, and one that is written as ${NAME:?} is reported as required anyway.
func (n *Node) Unfilled(env map[string]string) []string {
	e := expansion{lookup: func(name string, _ bool) (string, bool) {
		value, ok := env[name]
		return value, ok
	}}
	e.add(n.template)
	for _, gap := range e.gaps {
		if !gap.Required {
			e.blanks = append(e.blanks, gap.Name)
		}
	}
	return e.blanks
}

// fill writes the value of a variable. A list that has only separators counts as blank.
func (e *expansion) fill(name, value string) {
	if strings.Trim(value, ", \t\r\n") == "" {
		e.blanks = append(e.blanks, name)
	}
	e.text.WriteString(value)
}

func (e *expansion) add(t Template) {
	for _, p := range t {
		switch {
		case e.text.Len() > TextMax:
			return
		case p.is:
			e.addVariable(p)
		default:
			e.text.WriteString(p.text)
		}
	}
}

func (e *expansion) addVariable(p piece) {
	if p.operator == "-" { // a name can have a dash
		if value, ok := e.lookup(p.text, true); ok {
			e.fill(p.text, value)
			return
		}
	}
	value, set := e.lookup(p.name, p.operator == "")
	operator, colon := strings.CutPrefix(p.operator, ":")
	set = set && (!colon || value != "")
	switch {
	case operator == "+" && set, operator == "-" && !set:
		e.add(p.word)
	case operator == "+":
	case set && operator == "-" && p.text == p.name+p.operator: // ${NAME:-} may be blank
		e.text.WriteString(value)
	case set:
		e.fill(p.name, value)
	case operator == "?":
		e.gaps = append(e.gaps, Gap{Name: p.name, Required: true, Why: p.text[len(p.name)+len(p.operator):]})
	default:
		e.gaps = append(e.gaps, Gap{Name: p.name})
	}
}
