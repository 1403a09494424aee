package releases

import (
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
)

// Address fills in the ports of a service, and its address. main is the app's main service. An address at which
// another app answers is left out.
func Address(info *api.ServiceInfo, v *state.View, app api.AppName, spec *api.ServiceSpec, main api.ServiceName) {
	rack := v.Rack()
	switch {
	case spec.Routed():
		if host := v.Address(api.ServiceKey{App: app, Service: spec.Name}, main); !v.AnotherAnswers(app, host) {
			info.Domain, info.URL = host, rack.URL(host)
		}
		for _, outside := range []int{rack.HTTPPort, rack.HTTPSPort} {
			if outside != 0 {
				info.Ports = append(info.Ports, fmt.Sprintf("%d:%d", outside, spec.Port.Number))
			}
		}
	case spec.Port.Number != 0:
		info.Ports = append(info.Ports, fmt.Sprint(spec.Port.Number))
	}
	for _, b := range spec.Balancers {
		info.Ports = append(info.Ports, fmt.Sprintf("%d:%d", b.Port, b.Target))
	}
	for _, p := range spec.Ports {
		info.Ports = append(info.Ports, fmt.Sprint(p.Number))
	}
}
