package detect

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// setting is a value in a file of JSON, TOML or YAML. It remembers what was taken of it, so that the rest can be named.
// A nil setting is one that the file does not have.
type setting struct {
	key     string // its name in a map
	path    string
	scalar  string
	entries []*setting // of a list, or of a map by name
	isList  bool
	// taken says that it has a counterpart, and unneeded that it needs none.
	taken, unneeded bool
}

// parse reads a file, by the ending of its name. It returns nil if there is none. An error has the line.
func (d *directory) parse(name string) (*setting, error) {
	text := d.read(name)
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	value, err := decode(path.Ext(name), text)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "%s: %w", name, err)
	}
	return settingOf("", "", value), nil
}

// loosely is parse for a file that may say nothing.
func (d *directory) loosely(name string) *setting {
	s, _ := d.parse(name)
	return s
}

func decode(ending, text string) (value any, err error) {
	switch ending {
	case ".json", ".lock":
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		if err = d.Decode(&value); err != nil {
			at := len(strings.TrimSpace(text))
			if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
				at = min(max(int(syntax.Offset)-1, 0), at)
			}
			err = fmt.Errorf("line %d: %w", 1+strings.Count(text[:at], "\n"), err)
		}
	case ".yaml", ".yml":
		if err = yaml.Unmarshal([]byte(text), &value); err != nil {
			err = errors.New(strings.Join(strings.Fields(strings.TrimPrefix(err.Error(), "yaml: ")), " "))
		}
	default:
		err = toml.NewDecoder(bytes.NewReader([]byte(text))).Decode(&value)
		if syntax, ok := errors.AsType[*toml.DecodeError](err); ok {
			line, _ := syntax.Position()
			err = fmt.Errorf("line %d: %s", line, strings.TrimPrefix(err.Error(), "toml: "))
		}
	}
	return value, err
}

func settingOf(key, at string, value any) *setting {
	s := &setting{key: key, path: at}
	switch v := value.(type) {
	case nil:
	case map[string]any:
		for _, key := range sorted(v) {
			s.entries = append(s.entries, settingOf(key, strings.TrimPrefix(at+"."+key, "."), v[key]))
		}
	case map[any]any:
		byText := map[string]any{}
		for key, value := range v {
			byText[fmt.Sprint(key)] = value
		}
		return settingOf(key, at, byText)
	case []any:
		s.isList = true
		for i, value := range v {
			s.entries = append(s.entries, settingOf("", fmt.Sprintf("%s[%d]", at, i), value))
		}
	case float64:
		s.scalar = strconv.FormatFloat(v, 'f', -1, 64)
	default:
		s.scalar = fmt.Sprint(v)
	}
	return s
}

// at returns a setting below this one.
func (s *setting) at(keys ...string) *setting {
	if s == nil || len(keys) == 0 {
		return s
	}
	for _, e := range s.entries {
		if e.key == keys[0] {
			return e.at(keys[1:]...)
		}
	}
	return nil
}

// peek returns the text of a setting below this one, and text also takes it.
func (s *setting) peek(keys ...string) string {
	if s = s.at(keys...); s == nil {
		return ""
	}
	return s.scalar
}

func (s *setting) text(keys ...string) string {
	if s = s.at(keys...); s != nil && len(s.entries) == 0 {
		s.taken = true
	}
	return s.peek()
}

// command takes a command, which is a line or a list of words.
func (s *setting) command(keys ...string) string {
	if s = s.at(keys...); s == nil || !s.isList {
		return s.text()
	}
	return commandLine(s.texts())
}

// texts takes a list of texts, or one text.
func (s *setting) texts(keys ...string) (all []string) {
	for _, e := range s.list(keys...) {
		all = append(all, e.text())
	}
	return all
}

// all returns the entries of a map or list.
func (s *setting) all(keys ...string) []*setting {
	if s = s.at(keys...); s == nil {
		return nil
	}
	return s.entries
}

// list returns the entries of a list, or the setting itself if the file has one instead of a list.
func (s *setting) list(keys ...string) []*setting {
	if s = s.at(keys...); s == nil || s.isList {
		return s.all()
	}
	return []*setting{s}
}

// take marks some keys as taken, with all that is below them, and skip as not needed. Without keys, it is the setting.
func (s *setting) take(keys ...string) { s.mark(keys, func(s *setting) { s.taken = true }) }
func (s *setting) skip(keys ...string) { s.mark(keys, func(s *setting) { s.unneeded = true }) }

func (s *setting) mark(keys []string, with func(*setting)) {
	if s != nil && len(keys) == 0 {
		with(s)
	}
	for _, key := range keys {
		s.at(strings.Split(key, ".")...).mark(nil, with)
	}
}

// rest returns the paths of what was not taken: what would have an effect, and what is not needed.
func (s *setting) rest() (lost, unneeded []string) {
	switch {
	case s == nil || s.taken:
	case s.unneeded || s.scalar == "" && len(s.entries) == 0 && s.path != "":
		unneeded = []string{s.path}
	case s.path != "" && !s.touched():
		lost = []string{s.path}
	default:
		for _, e := range s.entries {
			l, u := e.rest()
			lost, unneeded = append(lost, l...), append(unneeded, u...)
		}
	}
	return lost, unneeded
}

func (s *setting) touched() bool {
	for _, e := range s.entries {
		if e.touched() {
			return true
		}
	}
	return s.taken || s.unneeded
}
