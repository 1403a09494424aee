package shapes

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
)

// Balancer is a balancer with all its ports.
type Balancer struct {
	Endpoint string         `json:"endpoint"`
	Name     string         `json:"name"`
	Ports    []balancerPort `json:"ports"`
	Service  string         `json:"service"`
}

type balancerPort struct {
	Protocol string `json:"protocol"`
	Source   int    `json:"source"`
	Target   int    `json:"target"`
}

// BalancersOf converts the ports of an app, sorted by balancer. Every name below the rack's domain leads to its nodes.
func BalancersOf(list []api.BalancerInfo, domain string) []Balancer {
	slices.SortStableFunc(list, func(a, b api.BalancerInfo) int { return cmp.Compare(a.Name, b.Name) })
	out := []Balancer{}
	for _, b := range list {
		if len(out) == 0 || out[len(out)-1].Name != b.Name {
			out = append(out, Balancer{Endpoint: string(b.Service) + "." + string(b.App) + "." + domain, Name: b.Name,
				Service: string(b.Service)})
		}
		last := &out[len(out)-1]
		last.Ports = append(last.Ports, balancerPort{strings.ToUpper(string(b.Protocol)), b.Port, b.Target})
	}
	return out
}
