package codec

import (
	"encoding/json"
	"reflect"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
)

var frequent = []state.Command{
	state.AckRoutes{Node: "n1", Version: 70, Draining: []api.ProcessID{}},
	state.SetReady{Ready: []api.ProcessID{"p1", "p2"}},
	state.LockApp{App: "shop", Locked: true},
}

// TestFrequentCommandsAreFlat fails if one of them gets a field that makes it slow to read.
func TestFrequentCommandsAreFlat(t *testing.T) {
	for _, c := range frequent {
		doc, _ := json.Marshal(c)
		k := Current.Kinds[c.Type()]
		if v := reflect.New(k.Typ).Elem(); !readFlat(doc, k.flat, v) || !reflect.DeepEqual(v.Interface(), c) {
			t.Errorf("%s is read as %+v", doc, v)
		}
	}
}

// FuzzFlat: whatever readFlat accepts, encoding/json reads in the same way, for every command.
func FuzzFlat(f *testing.F) {
	for _, c := range frequent {
		doc, _ := json.Marshal(c)
		for i := range doc {
			f.Add(doc[:i+1])
			for _, odd := range []string{``, `"`, `\`, `\n`, `]`, `,`, `0`, ` `, "\xff", "\n", `99999999999999999999`} {
				f.Add([]byte(string(doc[:i]) + odd + string(doc[i+1:])))
			}
		}
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		for name, k := range Current.Kinds {
			got, want := reflect.New(k.Typ), reflect.New(k.Typ)
			if !readFlat(doc, k.flat, got.Elem()) {
				continue
			}
			if err := unmarshalWhole(doc, want.Interface()); err != nil || !reflect.DeepEqual(got.Interface(), want.Interface()) {
				t.Errorf("%s as %s is %+v; encoding/json has %+v, %v", doc, name, got, want, err)
			}
		}
	})
}
