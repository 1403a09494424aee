package dispatch

import (
	"reflect"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

func healthyStatus(addr string, zone *time.Location) api.ProcessStatus {
	at := time.Unix(1_700_000_000, 123456789).In(zone)
	return api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Addr: addr, Started: at, Healthy: at.Add(time.Second)}
}

func TestWhatAgentsWriteOfHealthyProcessesIsReadTheShortWay(t *testing.T) {
	for _, s := range []api.ProcessStatus{healthyStatus("", time.UTC), healthyStatus("10.88.1.7", time.FixedZone("", 3600))} {
		if _, ok := readHealthy(pb.Marshal(s)); !ok {
			t.Errorf("not read: %s", pb.Marshal(s))
		}
	}
}

func FuzzReadStatus(f *testing.F) {
	more := healthyStatus("10.88.1.7", time.UTC)
	more.PeakMemory = api.MiB
	for _, s := range []api.ProcessStatus{
		{}, more, healthyStatus("", time.UTC), healthyStatus("10.88.1.7", time.FixedZone("", 3600)), healthyStatus(`a"\ä`, time.UTC),
	} {
		doc := pb.Marshal(s)
		f.Add(doc)
		f.Add(doc[:len(doc)-1])
		f.Add(append(doc, '}'))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		got, err := readStatus(doc)
		want, wantErr := pb.Unmarshal[api.ProcessReport](doc)
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Fatalf("%s is %+v, %v; encoding/json says %+v, %v", doc, got, err, want, wantErr)
		}
	})
}
