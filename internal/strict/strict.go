// Package strict holds a JSON value against a Go type, and says where it differs. encoding/json would ignore an unknown
// field, or a second one of the same name, and so a mistake of whoever has written the document.
package strict

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"slipway/api"
)

// Error is a mistake at a place in a document.
type Error struct {
	// Path has the keys and the numbers of elements that lead to it.
	Path    []string
	Problem string
}

// Error implements error.
func (e *Error) Error() string {
	if len(e.Path) == 0 {
		return e.Problem
	}
	return fmt.Sprintf("%.200s: %s", strings.Join(e.Path, "."), e.Problem)
}

func at(path []string, format string, args ...any) *Error {
	return &Error{slices.Clone(path), fmt.Sprintf(format, args...)}
}

// The limits of a document.
const depthMax, valuesMax = 64, 500_000

// Parse reads one JSON value. It has objects as map[string]any, lists as []any, and numbers as json.Number.
func Parse(text []byte) (any, *Error) {
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	if !utf8.Valid(text) {
		return nil, at(nil, "it is not UTF-8")
	}
	p := &parser{Decoder: json.NewDecoder(bytes.NewReader(text))}
	p.UseNumber()
	value, err := p.value()
	if _, more := p.Token(); err == nil && !errors.Is(more, io.EOF) {
		err = errors.New("more follows after its end")
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		line := 1 + bytes.Count(text[:min(int(p.InputOffset()), len(text))], []byte("\n"))
		return nil, at(p.path, "line %d: %s", line, err)
	}
	return value, nil
}

type parser struct {
	*json.Decoder
	path   []string // it stays where an error was
	values int
}

func (p *parser) value() (any, error) {
	token, err := p.Token()
	if p.values++; p.values > valuesMax || len(p.path) > depthMax {
		return nil, fmt.Errorf("it has more than %d values or %d levels, the limit", valuesMax, depthMax)
	}
	if _, opens := token.(json.Delim); err != nil || !opens {
		return token, err
	}
	object, list := map[string]any{}, []any{}
	for p.More() {
		var key json.Token = fmt.Sprint(len(list))
		if token == json.Delim('{') {
			if key, err = p.Token(); err != nil {
				return nil, err
			}
		}
		name, _ := key.(string) // the decoder has checked it
		p.path = append(p.path, name)
		if _, twice := object[name]; twice {
			return nil, errors.New("it is there twice")
		}
		value, err := p.value()
		if err != nil {
			return nil, err
		}
		p.path = p.path[:len(p.path)-1]
		if token == json.Delim('{') {
			object[name] = value
		} else {
			list = append(list, value)
		}
	}
	_, err = p.Token()
	if token == json.Delim('{') {
		return object, err
	}
	return list, err
}

// Field is a field of a struct, as JSON has it.
type Field struct {
	reflect.StructField
	// Key is its name there. Optional means that it may be left out when it is written.
	Key      string
	Optional bool
	// Of is the struct that declares it.
	Of reflect.Type
}

// Fields returns the fields of a struct, with those of the structs that it embeds.
func Fields(t reflect.Type) (all []Field) {
	var embedded []Field
	for f := range t.Fields() {
		key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch inner := Bare(f.Type); {
		case f.Anonymous && key == "" && inner.Kind() == reflect.Struct:
			for _, one := range Fields(inner) {
				one.Optional = one.Optional || inner != f.Type
				embedded = append(embedded, one)
			}
		case f.IsExported() && key != "-":
			all = append(all, Field{f, cmp.Or(key, f.Name), strings.Contains(options, "omit"), t})
		}
	}
	return append(slices.DeleteFunc(embedded, func(e Field) bool {
		return slices.ContainsFunc(all, func(f Field) bool { return f.Key == e.Key })
	}), all...)
}

// Bare returns a type without its pointers.
func Bare(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// ReadsItself reports whether a type decides what its JSON is.
func ReadsItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// Check returns the first place at which a value of Parse is none of a type. null is a value of each.
func Check(t reflect.Type, value any, path ...string) *Error {
	t = Bare(t)
	if value == nil {
		return nil
	}
	object, isObject := value.(map[string]any)
	list, isList := value.([]any)
	switch kind := t.Kind(); {
	case ReadsItself(t):
	case isObject && (kind == reflect.Struct || kind == reflect.Map):
		return checkObject(t, object, path)
	case isList && (kind == reflect.Slice || kind == reflect.Array && len(list) == t.Len()) &&
		t.Elem().Kind() != reflect.Uint8:
		for i, element := range list {
			if err := Check(t.Elem(), element, append(path, fmt.Sprint(i))...); err != nil {
				return err
			}
		}
		return nil
	case isObject || isList:
		return at(path, "it must be %s", wanted(t))
	}
	text, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(text, reflect.New(t).Interface())
	}
	if _, own := errors.AsType[*api.Error](err); own {
		return at(path, "%s", err)
	}
	if err != nil {
		return at(path, "it must be %s", wanted(t))
	}
	return nil
}

func checkObject(t reflect.Type, object map[string]any, path []string) *Error {
	types := map[string]reflect.Type{}
	if t.Kind() == reflect.Struct {
		for _, f := range Fields(t) {
			types[f.Key] = f.Type
		}
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		of, known := types[key]
		if t.Kind() == reflect.Map {
			of, known = t.Elem(), true
		}
		if !known {
			return Unknown(append(path, key), slices.Sorted(maps.Keys(types)))
		}
		if err := Check(of, object[key], append(path, key)...); err != nil {
			return err
		}
	}
	return nil
}

// Unknown returns the error for a key at the end of a path that is none of some known ones.
func Unknown(path, known []string) *Error {
	if len(known) == 0 {
		return at(path, "there is no such field, nor any other")
	}
	if near := cmp.Or(api.Slip(path[len(path)-1], known), api.Nearest(path[len(path)-1], known)); near != "" {
		return at(path, "there is no such field; did you mean %s?", near)
	}
	return at(path, "there is no such field; there are %s", strings.Join(known, ", "))
}

// Example is a type with a text form that can give an example of it.
type Example interface{ Example() string }

// wanted describes the values of a type.
func wanted(t reflect.Type) string {
	if e, ok := reflect.Zero(t).Interface().(Example); ok {
		return e.Example()
	}
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[time.Time]():
		return "a time such as 2026-01-31T09:00:00Z"
	case t == reflect.TypeFor[time.Duration]():
		return "a whole number of nanoseconds"
	case ReadsItself(t):
		return "a " + t.Name() + ", as answers have it"
	case kind == reflect.String:
		return "a text; put it in quotes"
	case kind == reflect.Bool:
		return "true or false"
	case kind == reflect.Struct || kind == reflect.Map:
		return "an object with keys"
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return "a text in base64"
	case kind == reflect.Slice || kind == reflect.Array:
		return "a list"
	case kind == reflect.Float32 || kind == reflect.Float64:
		return "a number"
	case kind >= reflect.Uint && kind <= reflect.Uint64:
		return fmt.Sprintf("a whole number from 0, of at most %d bits", t.Bits())
	}
	return fmt.Sprintf("a whole number of at most %d bits", t.Bits())
}
