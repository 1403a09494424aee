package templates

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// publishedMax limits the secrets that are replaced, because each is looked for in the whole template.
const publishedMax = 100

// published is a password or another secret that a template gives to everyone who installs it.
type published struct {
	// names are those under which the template has it.
	names []string
	// variable is the variable of the app that takes its place.
	variable string
	// distinct means that its value can only mean the secret, wherever the template has it.
	distinct bool
}

// passwords replaces the published secrets of a project. A secret is known by its value, so that a database and its
// clients get the same new one.
type passwords struct {
	*project
	// template has the template's variables, and set those of the user.
	template, set map[string]string
	found         map[string]*published
}

// replacePasswords generates a secret for each published one, unless the user has set it. One that cannot be generated
// becomes a required variable. It returns an error for a password that the template has only as a hash.
func (p *project) replacePasswords(template, set map[string]string) error {
	w := &passwords{project: p, template: template, set: set, found: map[string]*published{}}
	w.find()
	if len(w.found) > publishedMax {
		return fmt.Errorf("it publishes more than %d passwords", publishedMax)
	}
	maps.DeleteFunc(w.found, w.isBuiltIntoClient)
	for _, value := range slices.Sorted(maps.Keys(w.found)) {
		w.found[value].distinct = w.isDistinct(value)
		w.assign(value)
	}
	w.replaceInVariables()
	w.replaceInFile()
	for text := range w.texts() {
		if hasHash.MatchString(text.Value) {
			return errors.New("it has the hash of a password that every reader of the template may know")
		}
	}
	return nil
}

func (w *passwords) find() {
	for name, value := range w.template {
		w.declare(name, value)
	}
	for _, s := range w.services() {
		for name, value := range s.get("environment").entries() {
			w.declare(name, w.resolve(value.String()))
		}
	}
	for text, flag := range w.texts() {
		replaceVariables(text.Value, 0, func(v variable) string {
			w.declare(v.name, w.resolve(v.written))
			return v.written
		})
		for _, m := range declarations(flag + text.Value) {
			w.declare(m.name, w.resolve(m.written))
		}
	}
}

// declare records a value if it is a secret, and was neither generated nor chosen by the user.
func (w *passwords) declare(name, value string) {
	if !isSecret(name, value) || slices.Contains(slices.Collect(maps.Values(w.set)), value) {
		return
	}
	for generated, is := range w.secrets {
		if is && strings.Contains(value, generated) {
			return
		}
	}
	if w.found[value] == nil {
		w.found[value] = &published{}
	}
	w.found[value].names = append(w.found[value].names, name)
}

// isBuiltIntoClient reports whether a value is the password of a private database that the template gives to no other
// service. The app's image then has it as a default, and could not connect with a new one.
func (w *passwords) isBuiltIntoClient(value string, one *published) bool {
	if slices.ContainsFunc(one.names, func(name string) bool { return !databasePassword.MatchString(name) }) {
		return false
	}
	users := 0
	for _, s := range w.services() {
		if w.uses(s, value) {
			users++
			if s.get("ports") != nil {
				return false
			}
		}
	}
	return users == 1 && len(w.ports) > 0 && !w.uses(w.root.get("configs"), value)
}

// uses reports whether a part of the file has a value where a password belongs.
func (w *passwords) uses(n *node, value string) (used bool) {
	replaceInPlaces(w.resolve(n.String()), func(written string) string {
		used = used || written == value
		return ""
	})
	for key, entry := range n.entries() {
		own := w.resolve(cmp.Or(entry.String(), "${"+key+"}"))
		used = used || own == value && isSecret(key, own) || w.uses(entry, value) ||
			entry.Tag == "!!null" && w.uses(text(escape(own)), value)
	}
	return used || slices.ContainsFunc(n.items(), func(item *node) bool { return w.uses(item, value) })
}

// resolve returns the value of a text with the template's variables.
func (w *passwords) resolve(text string) string {
	return strings.ReplaceAll(replaceVariables(text, 0, func(v variable) string {
		if value := w.template[v.name]; value != "" && !strings.HasSuffix(v.operator, "+") {
			return escape(value)
		}
		if strings.HasSuffix(v.operator, "-") {
			return v.operand
		}
		return "${}" // not known, and so no secret
	}), "$$", "$")
}

// assign chooses the variable that replaces a value, and gives it its new value.
func (w *passwords) assign(value string) {
	one := w.found[value]
	slices.Sort(one.names)
	if i := slices.IndexFunc(one.names, func(name string) bool { return w.set[name] != "" }); i >= 0 &&
		word.FindString(one.names[i]) == one.names[i] {
		one.variable = one.names[i]
		return
	}
	one.variable = variableName(one.names[0])
	for w.isTaken(one.variable, value) {
		one.variable += "_"
	}
	if w.set[one.variable] != "" {
		return
	}
	delete(w.Env, one.variable)
	if generated := secretLike(one.names[0], value); generated != "" {
		w.Env[one.variable], w.Replaced = generated, append(w.Replaced, one.variable)
	}
}

// isTaken reports whether a variable stands for something else than a value.
func (w *passwords) isTaken(name, value string) (taken bool) {
	for other, one := range w.found {
		taken = taken || one.variable == name && other != value
	}
	if own := w.template[name]; own != "" {
		return taken || own != value
	}
	for text := range w.texts() {
		replaceVariables(text.Value, 0, func(v variable) string {
			taken = taken || v.name == name && v.operand != "" && w.resolve(v.written) != value
			return v.written
		})
	}
	return taken
}

// reference returns what the file says in place of a value; "" if the value is not published.
func (w *passwords) reference(value string) string {
	switch one := w.found[value]; {
	case one == nil:
		return ""
	case w.Env[one.variable] == "":
		return "${" + one.variable + ":?}"
	default:
		return "${" + one.variable + "}"
	}
}

// replaceInVariables puts the new secrets into the template's variables, such as one with a database's URL.
func (w *passwords) replaceInVariables() {
	generated := func(value string) string {
		return w.Env[cmp.Or(w.found[value], &published{}).variable]
	}
	for name, value := range w.template {
		if _, own := w.set[name]; own || w.Env[name] != value {
			continue
		}
		if w.found[value] != nil && isSecret(name, value) {
			w.Env[name] = generated(value)
		} else {
			w.Env[name] = w.replaceUses(value, generated)
		}
	}
}

// replaceInFile puts the variables of the new secrets into the Compose file.
func (w *passwords) replaceInFile() {
	reference := func(written string) string {
		if w.followsUser(written) {
			return ""
		}
		return w.reference(w.resolve(written))
	}
	for _, s := range w.services() {
		for name, value := range s.get("environment").entries() {
			if instead := reference(value.String()); instead != "" && isSecret(name, w.resolve(value.String())) {
				*value = *text(instead)
			}
		}
	}
	for scalar, flag := range w.texts() {
		changed := replaceVariables(scalar.Value, 0, func(v variable) string {
			if !isSecret(v.name, w.resolve(v.written)) {
				return v.written
			}
			return cmp.Or(reference(v.written), v.written)
		})
		changed = strings.TrimPrefix(w.replaceUses(flag+changed, reference), flag)
		if changed != scalar.Value {
			*scalar = *text(changed)
		}
	}
}

// followsUser reports whether a text has a variable that the user has set.
func (w *passwords) followsUser(written string) (follows bool) {
	replaceVariables(written, 0, func(v variable) string {
		follows = follows || w.set[v.name] != ""
		return ""
	})
	return follows
}

// replaceUses replaces the published secrets in a text. by returns "" for what stays. A value such as "postgres" is
// also the name of other things, so it is replaced only where a password belongs.
func (w *passwords) replaceUses(text string, by func(written string) string) string {
	text = replaceInPlaces(text, by)
	for _, value := range slices.Sorted(maps.Keys(w.found)) {
		if instead := by(value); instead != "" && w.found[value].distinct && strings.Contains(text, value) {
			text = replaceWord(text, value, instead)
		}
	}
	return text
}

// isDistinct reports whether a value is neither an ordinary word nor the name of something in the template.
func (w *passwords) isDistinct(value string) bool {
	if len(value) < 8 || plainWord.MatchString(value) || variableName(value) == value && strings.Contains(value, "_") {
		return false
	}
	for name, s := range w.services() {
		if name == value || strings.Contains(s.get("image").String(), value) {
			return false
		}
		for key, entry := range s.get("environment").entries() {
			if namesSomething.MatchString(key) && w.resolve(cmp.Or(entry.String(), "${"+key+"}")) == value {
				return false
			}
		}
	}
	return true
}
