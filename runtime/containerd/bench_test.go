package containerd

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/internal/userns"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

// TestBench starts containers with a volume and a network namespace, with and without a user namespace in turns.
func TestBench(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_USERS")
	m := newMachine(t)
	image := m.push(t, runtimetest.Image{})
	if _, err := m.engine.Pull(t.Context(), image, nil); err != nil {
		t.Fatal(err)
	}
	const rounds = 41
	took := map[userns.Range][]float64{}
	ids := userns.Numbered(1)
	for i := range 2 * rounds {
		s := runtime.Spec{ID: api.ProcessID(fmt.Sprint("pbench", i)), Image: image, Command: []string{"sleep", "100"},
			Entrypoint: []string{}, Users: ids * userns.Range(i%2), Log: runtime.Log{Dir: t.TempDir()},
			Mounts: []runtime.Mount{{Source: t.TempDir(), Target: "/data"}}}
		took[s.Users] = append(took[s.Users], m.timeStart(t, s).Seconds()*1000)
	}
	rows.Add("start_in_user_namespace", bench.Median(took[ids]), "ms", "a start without one", bench.Median(took[0]),
		fmt.Sprintf("the engine's part: namespaces, container with a volume, start; median of %d each, in turns", rounds))
}

func (m *machine) timeStart(t *testing.T, s runtime.Spec) time.Duration {
	var network interface {
		Fd() uintptr
		Close() error
	}
	s.Connect = func() (_ runtime.Network, err error) {
		if s.Users == 0 {
			network, err = ns.TempNetNS()
		} else {
			network, err = s.Users.NewNetwork()
		}
		if err != nil {
			return runtime.Network{}, err
		}
		return runtime.Network{NetNS: fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), network.Fd())}, nil
	}
	began := time.Now()
	err := m.engine.Create(t.Context(), s)
	if err == nil {
		_, err = m.engine.Start(t.Context(), s.ID)
	}
	took := time.Since(began)
	if err == nil {
		err = m.engine.Remove(t.Context(), s.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
	network.Close()
	time.Sleep(100 * time.Millisecond) // the kernel frees the namespaces
	return took
}
