package compose

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
	"slipway/source/draft"
)

// In a marked text, each variable is replaced by a mark: the number of a reference between two runes of private use.
// Such a text has a value, and a spelling for the manifest.
const markOpen, markClose = "\U0010FFE0", "\U0010FFE1"

var mark = pattern.New(markOpen + `(\d+)` + markClose)

// reference is one variable of a text: ${name operator operand}. Without a name, it is only a value that may be secret.
type reference struct {
	name, operator, operand string // the last is a marked text
	value                   string // of the whole
	set, own                bool   // the variable has a value; and that is the value of the whole
}

// markedKeys are the keys of a service that keep their variables in the manifest.
var markedKeys = []string{
	"environment.*", "command.*", "entrypoint.*", "healthcheck.test", "healthcheck.test.*", "image", "user", "hostname",
	"working_dir", "build.args.*", "post_start.*.command.*", "pre_stop.*.command.*", "labels.*", "deploy.labels.*",
}

// commandKeys are those that may hold a whole command line.
var commandKeys = []string{"command", "entrypoint", "post_start.*.command", "pre_stop.*.command"}

// missingVariable is a required variable without a value, and the text that has it.
type missingVariable struct {
	err  *template.MissingRequiredError
	text string
}

// substitute returns the value of a text of a Compose file. It goes on after a missing variable, to find them all.
func (v *variables) substitute(text string, _ template.Mapping) (string, error) {
	v.last = text
	for _, m := range envReference.FindAllStringSubmatch(text, -1) {
		value, _ := v.peek(m[1])
		if v.added += len(value); v.added > valuesMax {
			return "", fmt.Errorf("the variables add more than %d MiB to the file", valuesMax>>20)
		}
	}
	value, err := template.Substitute(text, v.lookup)
	if missing, ok := errors.AsType[*template.MissingRequiredError](err); ok {
		v.missing = append(v.missing, missingVariable{missing, text})
		slices.SortFunc(v.missing, func(a, b missingVariable) int { return strings.Compare(a.err.Variable, b.err.Variable) })
		return value, nil
	}
	return value, err
}

// casts returns what replaces the values of some keys by marked texts. The library does not tell substitute the key,
// but it calls the cast of the key right after it.
func (v *variables) casts() map[tree.Path]interpolation.Cast {
	marked := func(string) (any, error) { return v.marked(v.last), nil }
	casts := map[tree.Path]interpolation.Cast{"configs.*.content": marked}
	for _, key := range markedKeys {
		casts[tree.Path("services.*."+key)] = marked
	}
	for _, key := range commandKeys {
		casts[tree.Path("services.*."+key)] = func(string) (any, error) { return v.words(v.last) }
	}
	for depth := range 6 {
		below := extension + strings.Repeat(".*", depth+1)
		casts[tree.Path(below)], casts[tree.Path("services.*."+below)] = marked, marked
	}
	return casts
}

// marked returns a text of a Compose file as a marked text.
func (v *variables) marked(text string) string {
	var b strings.Builder
	for text != "" {
		literal, variable, rest := cutVariable(text)
		b.WriteString(literal)
		text = rest
		if variable == "" {
			continue
		}
		b.WriteString(v.markVariable(variable))
	}
	return b.String()
}

func (v *variables) mark(r reference) string {
	i := slices.Index(v.references, r)
	if i < 0 {
		i, v.references = len(v.references), append(v.references, r)
	}
	return markOpen + strconv.Itoa(i) + markClose
}

var (
	variableStart = pattern.New(`\$(\$|\{|[A-Za-z_]\w*)`)
	variableParts = pattern.New(`(?s)^\$\{?(\w+)(:?[-+?])?(.*?)\}?$`)
)

// cutVariable cuts a text of a Compose file at its first variable or $$.
func cutVariable(text string) (literal, variable, rest string) {
	at := variableStart.FindStringIndex(text)
	if at == nil {
		return text, "", ""
	}
	end := at[1]
	switch text[end-1] {
	case '$':
		return text[:end-1], "", text[end:]
	case '{':
		for depth := 1; depth > 0 && end < len(text); end++ {
			switch text[end] {
			case '{':
				depth++
			case '}':
				depth--
			}
		}
	}
	return text[:at[0]], text[at[0]:end], text[end:]
}

// markVariable returns a marked text for one variable.
func (v *variables) markVariable(variable string) string {
	value, _ := template.Substitute(variable, v.lookup) // substitute has seen the error
	m := variableParts.FindStringSubmatch(variable)
	if m == nil {
		return value
	}
	r := reference{name: m[1], operator: m[2], operand: v.marked(m[3]), value: value}
	own, set := v.lookup(r.name)
	r.set, r.own = set, set && own == value
	if _, constant := v.constant(r.name); constant && r.own {
		return value
	}
	return v.mark(r)
}

// awkward matches what is not written after an operator.
var awkward = pattern.New(`[{}$]|[^ -~]`)

// spell writes a reference for a manifest, if it can.
func (v *variables) spell(r reference) (spelling string, ok bool) {
	if r.name == "" {
		return "", false
	}
	if r.operator == "" && !r.set {
		v.unset, r.operator = appendNew(v.unset, r.name), "-" // the rack need not warn as well
	}
	operand, ok := v.spelling(r.operand)
	_, constant := v.constant(r.name)
	switch plain := ok && !awkward.MatchString(mark.ReplaceAllString(r.operand, "")); {
	case constant && !r.own: // an env file can give the app a variable of that name
	case plain:
		v.spelledNames[r.name] = true
		return "${" + r.name + r.operator + operand + "}", true
	case r.own:
		v.spelledNames[r.name] = true
		return "${" + r.name + "}", true
	}
	if r.value == "" {
		return "", true
	}
	return operand, ok && !strings.HasSuffix(operand, "$") && !strings.HasPrefix(operand, "{")
}

// replace replaces each mark of a text.
func (v *variables) replace(text string, by func(reference) string) string {
	return mark.ReplaceAllStringFunc(text, func(m string) string {
		i, err := strconv.Atoi(m[len(markOpen) : len(m)-len(markClose)])
		if err != nil || i >= len(v.references) {
			return m
		}
		return by(v.references[i])
	})
}

// value returns the value of a marked text. It may be secret.
func (v *variables) value(text string) string {
	return v.replace(text, func(r reference) string { return r.value })
}

// spelled returns a marked text for a message.
func (v *variables) spelled(text string) string {
	return v.replace(text, func(r reference) string { return "${" + r.name + "}" })
}

// spelling returns a marked text as a manifest has it, if it can.
func (v *variables) spelling(text string) (spelling string, ok bool) {
	ok = !strings.Contains(text, "$${") && !strings.Contains(text, "$$"+markOpen)
	text = strings.NewReplacer("${", "$${", "$"+markOpen, "${_:-$}"+markOpen).Replace(text)
	spelling = v.replace(text, func(r reference) string {
		spelling, can := v.spell(r)
		ok = ok && can
		return spelling
	})
	return spelling, ok
}

// text returns a marked text for the manifest. If it cannot be written there, its value becomes a variable that is
// named after its place.
func (v *variables) text(text string, place ...string) string {
	if spelling, ok := v.spelling(text); ok {
		return spelling
	}
	name := draft.Variable("COMPOSE_" + strings.Join(place, "_"))
	for value, taken := v.derived[name]; taken && value != v.value(text); value, taken = v.derived[name] {
		name += "_"
	}
	v.derived[name] = v.value(text)
	return "${" + name + "}"
}

// texts is text for each word of a command.
func (v *variables) texts(words []string, place ...string) []string {
	all := make([]string, len(words))
	for i, word := range words {
		all[i] = v.text(word, append(place[:len(place):len(place)], strconv.Itoa(i+1))...)
	}
	return all
}

// words splits a command line into marked words. Compose splits after it has replaced the variables, so a value can be
// several words, or none.
func (v *variables) words(line string) ([]any, error) {
	marked := v.marked(line)
	var real, symbolic types.ShellCommand
	if err := real.DecodeMapstructure(v.value(marked)); err != nil {
		return nil, errors.New("the command has an open quote or bracket; write it as a list of words")
	}
	if symbolic.DecodeMapstructure(marked) != nil {
		symbolic = nil
	}
	words := make([]any, len(real))
	for i, word := range real {
		switch j := slices.IndexFunc(symbolic, func(w string) bool { return v.value(w) == word }); {
		case j >= 0:
			words[i], symbolic = symbolic[j], symbolic[j+1:]
		case strings.Contains(line, word):
			words[i] = word
		default:
			words[i] = v.mark(reference{value: word})
		}
	}
	return words, nil
}
