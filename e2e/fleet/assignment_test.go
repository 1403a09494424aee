package fleet

import (
	"encoding/json"
	"reflect"
	"testing"

	"slipway/api"
	"slipway/api/pb"
)

func TestAssignmentsAreReadAsByARealAgent(t *testing.T) {
	build := &api.BuildAssignment{Services: []api.ServiceSpec{{Name: "web"}}}
	for _, doc := range [][]byte{
		pb.Marshal(api.Assignment{Process: "p1", App: "shop", Service: "web", Kind: api.KindService, Slot: 3, Desired: api.DesiredStop}),
		pb.Marshal(api.Assignment{Process: "p2", App: "shop", Kind: api.KindBuild, Build: build}),
		pb.Marshal(api.Assignment{Process: "p3", App: "shop", Service: "web", Kind: api.KindTimer}),
		[]byte(`{"process":"p4","slot":1,"desired":"run","env":{"app":"other"},"app":"shop","service":"web","kind":"service"}`),
	} {
		var want assignment
		if err := json.Unmarshal(doc, &want); err != nil {
			t.Fatal(err)
		}
		if got, err := readAssignment(doc); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %+v, %v; want %+v", doc, got, err, want)
		}
	}
}
