package calls

import (
	"reflect"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/rackfile"
	"slipway/internal/strict"
)

// fill gives a value an element in each of its pointers, lists and maps, so that its JSON has all nested types.
func fill(v reflect.Value) {
	switch t := v.Type(); {
	case !v.CanSet() && t.Kind() != reflect.Struct, t.Kind() == reflect.String && strict.ReadsItself(t):
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fill(v.Elem())
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		fill(v.Index(0))
	case t.Kind() == reflect.Map:
		element := reflect.New(t.Elem()).Elem()
		fill(element)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(reflect.Zero(t.Key()), element)
	case t.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field)
		}
	case t.Kind() == reflect.String:
		v.SetString("a")
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t == reflect.TypeFor[rackfile.Size]():
		v.SetInt(int64(api.GiB))
	case t == reflect.TypeFor[rackfile.Span]():
		v.SetInt(int64(time.Hour))
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	}
}

// The HTTP API checks documents with encoding/json/v2, which refuses some Go types that version 1 encodes.
func TestEveryDocumentCanBeSentOverHTTP(t *testing.T) {
	for field, document := range documents {
		sent := reflect.New(document)
		fill(sent.Elem())
		value, err := strict.Parse(pb.Marshal(sent.Interface()))
		if err == nil {
			err = strict.Decode(value, reflect.New(document).Interface())
		}
		if err != nil {
			t.Errorf("%s: %v", field, err)
		}
	}
}
