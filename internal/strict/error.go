package strict

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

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
