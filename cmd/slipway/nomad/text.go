package nomad

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api/pattern"
	"slipway/source/draft"
)

// In a marked text, each value that must not or cannot be written into the manifest is replaced by a mark: the number
// of a reference between two runes of private use.
const markOpen, markClose = "\U0010FFE0", "\U0010FFE1"

var mark = pattern.New(markOpen + `\d+` + markClose)

// reference is what a mark stands for.
type reference struct {
	Variable      // Name is only a wish
	file     bool // the value is the content of a file
	late     bool // it is no variable of the app, but the variable Name of the process
}

// marks are the references of one job file.
type marks struct {
	references []reference
	needed     map[string]Variable // those that were spelled, by their final names
}

func (m *marks) mark(r reference) string {
	i := slices.Index(m.references, r)
	if i < 0 {
		i, m.references = len(m.references), append(m.references, r)
	}
	return markOpen + strconv.Itoa(i) + markClose
}

// secret returns the mark of a value that is known.
func (m *marks) secret(name, from, value string) string {
	return m.mark(reference{Variable: Variable{Name: name, From: from, Known: true, Value: value}})
}

// unknown returns the mark of a value that the user must find.
func (m *marks) unknown(name, from string) string {
	return m.mark(reference{Variable: Variable{Name: name, From: from}})
}

// replace replaces each mark of a text.
func (m *marks) replace(text string, by func(reference) string) string {
	return mark.ReplaceAllStringFunc(text, func(found string) string {
		i, err := strconv.Atoi(found[len(markOpen) : len(found)-len(markClose)])
		if err != nil || i >= len(m.references) {
			return ""
		}
		return by(m.references[i])
	})
}

// plain returns a marked text with its values. It may be secret.
func (m *marks) plain(text string) string {
	return m.replace(text, func(r reference) string { return r.Value })
}

// isLate reports whether a marked text has a variable of the process.
func (m *marks) isLate(text string) (late bool) {
	m.replace(text, func(r reference) string { late = late || r.late; return "" })
	return late
}

var dollars = pattern.New(`\$+(\{|` + markOpen + `)`)

// escape keeps the manifest from reading variables in a text. ${_:-$} is a $ that escapes nothing.
func escape(text string) string {
	return dollars.ReplaceAllStringFunc(text, func(found string) string {
		if more, ok := strings.CutSuffix(found, "${"); ok {
			return strings.ReplaceAll(more, "$", "${_:-$}") + "$${"
		}
		return strings.ReplaceAll(found, "$", "${_:-$}")
	})
}

// spell returns a marked text as a manifest has it. Variables of the process are left to a shell.
func (m *marks) spell(text string) string {
	return m.replace(escape(text), func(r reference) string {
		if r.late {
			return "$${" + r.Name + "}"
		}
		return "${" + m.need(r.Variable) + "?}"
	})
}

// need gives the app a variable, and returns its name.
func (m *marks) need(v Variable) string {
	if m.needed == nil {
		m.needed = map[string]Variable{}
	}
	wish := draft.Variable(v.Name)
	v.Name = wish
	for n := 2; m.needed[v.Name].Name != "" && m.needed[v.Name] != v; n++ {
		v.Name = wish + "_" + strconv.Itoa(n)
	}
	m.needed[v.Name] = v
	return v.Name
}

// peek returns the value of a scalar without taking it; "" for other nodes.
func (m *marks) peek(n *node) string {
	if !n.is(scalar) {
		return ""
	}
	return m.plain(n.value)
}

// text takes a scalar.
func (m *marks) text(n *node) string {
	if n.is(scalar) {
		n.take()
	}
	return m.peek(n)
}

// number takes a whole number in a range. It returns otherwise if there is none.
func (m *marks) number(n *node, least, most, otherwise int64) int64 {
	value, err := strconv.ParseInt(m.text(n), 10, 64)
	if err != nil || value < least || value > most {
		n.leave("it must be a whole number from %d to %d", least, most)
		return otherwise
	}
	return value
}

// flag takes true or false.
func (m *marks) flag(n *node) bool {
	value, err := strconv.ParseBool(m.text(n))
	if err != nil {
		n.leave("it must be true or false")
	}
	return value
}

// seconds takes a time, and rounds it up. A number is in nanoseconds. It returns otherwise if there is none.
func (m *marks) seconds(n *node, most, otherwise int64) int64 {
	d, err := time.ParseDuration(m.text(n))
	if err != nil {
		d, err = time.ParseDuration(m.text(n) + "ns")
	}
	if err != nil || d < 0 || d > time.Duration(most)*time.Second {
		n.leave("it must be a time of at most %s", time.Duration(most)*time.Second)
		return otherwise
	}
	return int64((d + time.Second - 1) / time.Second)
}
