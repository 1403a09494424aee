package codec

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"sync"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/processes"
)

// If a field of a command, or of a value in it, was added in a later format, it has the tag `since:"N"` and the JSON
// option omitempty or omitzero. While it is empty, programs that do not know it can read the command. Fields without
// the tag need no format; a test keeps their list.

// SinceOf returns the format that added a field, 0 if it has always existed.
func SinceOf(f reflect.StructField) uint32 {
	tag, ok := f.Tag.Lookup("since")
	if !ok {
		return 0
	}
	n, err := strconv.ParseUint(tag, 10, 32)
	if err != nil {
		panic(fmt.Sprintf("field %s has the tag since:%q, which is not a number", f.Name, tag))
	}
	return uint32(n)
}

// lateTypes remembers the results of HasLate, because a command can have thousands of values.
var lateTypes sync.Map // reflect.Type → bool

// HasLate reports whether a type has fields, at any depth, that were added later.
func HasLate(t reflect.Type) bool {
	if known, ok := lateTypes.Load(t); ok {
		return known.(bool)
	}
	late := false
	FieldsOf(t, "", map[reflect.Type]bool{}, func(_ string, f reflect.StructField) { late = late || SinceOf(f) > 0 })
	lateTypes.Store(t, late)
	return late
}

// FieldsOf visits every field that values of a type can have, with its path. A type that contains itself is visited
// once.
func FieldsOf(
	t reflect.Type, path string, inside map[reflect.Type]bool, visit func(path string, f reflect.StructField),
) {
	if t == reflect.TypeFor[processes.Reports]() { // their JSON has only the statuses
		t = reflect.TypeFor[api.ProcessStatus]()
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		FieldsOf(t.Elem(), path, inside, visit)
	case reflect.Struct:
		if inside[t] {
			return
		}
		inside[t] = true
		defer delete(inside, t)
		for i := range t.NumField() {
			if f := t.Field(i); f.IsExported() {
				at := path + "." + f.Name
				visit(at, f)
				FieldsOf(f.Type, at, inside, visit)
			}
		}
	}
}

// latest returns the newest format that a field of a value needs, and the name of that field; 0 for none.
func latest(v reflect.Value) (since uint32, field string) {
	late(v, false, func(n uint32, name string, _ reflect.Value) {
		if n > since {
			since, field = n, name
		}
	})
	return since, field
}

// late visits the non-empty fields of a value that were added later. With change, they can be set, and v must share
// nothing with others.
func late(v reflect.Value, change bool, visit func(since uint32, name string, field reflect.Value)) {
	if !HasLate(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			late(v.Elem(), change, visit)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			late(v.Index(i), change, visit)
		}
	case reflect.Map:
		lateInMap(v, change, visit)
	case reflect.Struct:
		for _, f := range lateFieldsOf(v.Type()) {
			field := v.Field(f.index)
			if field.IsZero() {
				continue
			}
			if f.since > 0 {
				visit(f.since, f.name, field)
			}
			late(field, change, visit)
		}
	}
}

// lateField is a field of a struct that was added later, since is then not 0, or that can have such fields in it.
type lateField struct {
	index int
	since uint32
	name  string
}

// lateStructs remembers the results of lateFieldsOf.
var lateStructs sync.Map // reflect.Type → []lateField

func lateFieldsOf(t reflect.Type) (all []lateField) {
	if known, ok := lateStructs.Load(t); ok {
		return known.([]lateField)
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if since := SinceOf(f); f.IsExported() && (since > 0 || HasLate(f.Type)) {
			all = append(all, lateField{i, since, f.Name})
		}
	}
	lateStructs.Store(t, all)
	return all
}

// lateInMap visits copies of the elements of a map. With change, it stores them back.
func lateInMap(v reflect.Value, change bool, visit func(since uint32, name string, field reflect.Value)) {
	e := reflect.New(v.Type().Elem()).Elem()
	for it := v.MapRange(); it.Next(); {
		e.SetIterValue(it)
		late(e, change, visit)
		if change {
			v.SetMapIndex(it.Key(), e)
		}
	}
}

// Reported reports whether a command is a machine's report about itself. In a rack with an older format, fields that
// the rack does not know are left out of such reports. Commands that somebody asked for must stay complete.
func Reported(c state.Command) bool {
	switch c.(type) {
	case state.RegisterNode, state.UpdateProcesses, state.AckRoutes, state.PutServer:
		return true
	}
	return false
}

// Stops reports whether a command stops processes. In a rack with an older format it works without its causes.
func Stops(c state.Command) bool {
	switch c.(type) {
	case state.StopProcess, state.SetDesired, state.DisplaceCopies, state.ApplyPlan:
		return true
	}
	return false
}

// Lowered returns a command without the fields that were added after a format.
func Lowered(c state.Command, format uint32) (state.Command, error) {
	doc, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	v := reflect.New(reflect.TypeOf(c)).Elem() // a copy that shares nothing
	if err := json.Unmarshal(doc, v.Addr().Interface()); err != nil {
		return nil, err
	}
	late(v, true, func(since uint32, _ string, field reflect.Value) {
		if since > format {
			field.SetZero()
		}
	})
	return v.Interface().(state.Command), nil
}
