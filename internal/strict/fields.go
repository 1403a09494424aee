package strict

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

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
