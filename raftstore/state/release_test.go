package state

import (
	"encoding/json"
	"reflect"
	"testing"

	"slipway/api"
)

// TestSameProcessesComparesEveryField: two releases whose services differ in one field have the same processes exactly
// if core leaves that field out.
func TestSameProcessesComparesEveryField(t *testing.T) {
	plain := api.ServiceSpec{Name: "web"}
	differ := 0
	for i := range reflect.TypeFor[api.ServiceSpec]().NumField() {
		field := reflect.TypeFor[api.ServiceSpec]().Field(i).Name
		if field == "Name" {
			continue
		}
		changed := plain
		fill(reflect.ValueOf(&changed).Elem().Field(i), 4)
		v := newView()
		c := &change{}
		c.beginView(v, 1, 1)
		for id, s := range map[api.ReleaseID]api.ServiceSpec{"R1": plain, "R2": changed, "R3": changed} {
			c.saveRelease(api.Release{ID: id, App: "shop", Services: []api.ServiceSpec{s},
				ServiceDigests: map[api.ServiceName]string{"web": "same"}})
		}
		want := reflect.DeepEqual(core(plain), core(changed))
		if !want {
			differ++
		}
		if got := c.SameProcesses("R1", "R2", "web"); got != want {
			t.Errorf("%s differs: the processes are the same: %t, want %t", field, got, want)
		}
		if !c.SameProcesses("R2", "R3", "web") {
			t.Errorf("%s is equal: the processes differ", field)
		}
	}
	if differ < 20 {
		t.Errorf("only %d fields matter", differ)
	}
}

// fill sets a value, and everything in it down to a depth, to something other than zero.
func fill(v reflect.Value, depth int) {
	if depth == 0 || !v.CanSet() {
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(7)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(7)
	case reflect.Float64:
		v.SetFloat(7)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), depth-1)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), depth-1)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, depth-1)
		fill(value, depth-1)
		v.SetMapIndex(key, value)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), depth-1)
		}
	}
}

var decided bool

// BenchmarkSameProcesses compares two releases with a service of usual size, as each pass of the leader does.
func BenchmarkSameProcesses(b *testing.B) {
	c := &change{}
	c.beginView(newView(), 1, 1)
	for _, id := range []api.ReleaseID{"R1", "R2"} {
		var s api.ServiceSpec
		text := `{"name":"web","port":{"number":3000},"domains":["a.example"],"health":{"path":"/"},"scale":{"count":3}}`
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			b.Fatal(err)
		}
		c.saveRelease(api.Release{ID: id, App: "shop", Services: []api.ServiceSpec{s},
			ServiceDigests: map[api.ServiceName]string{"web": "same"}})
	}
	for b.Loop() {
		decided = c.SameProcesses("R1", "R2", "web")
	}
	if !decided {
		b.Error("the processes differ")
	}
}
