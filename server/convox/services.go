package convox

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

func serviceRoutes() []route {
	return []route{
		{
			method: "GET", path: "/apps/{app}/services", summary: "List services", right: rightRead,
			calls: []string{"ListServices", "GetRack"}, answer: []shapes.Service{}, serve: listServices,
		},
		{
			method: "PUT", path: "/apps/{app}/services/{service}", summary: "Scale a service", right: rightDeploy,
			calls: []string{"Scale", "ListServices"},
			params: []param{
				{name: "count", in: inForm, kind: kindNumber, most: 10_000, doc: "number of processes"},
				{name: "cpu", in: inForm, kind: kindNumber, least: 1, most: 1_000_000, doc: "1000 is one core"},
				{name: "memory", in: inForm, kind: kindNumber, least: 1, most: 64 << 20, doc: "MB"},
				{name: "gpu", in: inForm, unsupported: true, doc: "set GPUs in the manifest (scale.gpu)"},
				{name: "gpu-vendor", in: inForm, unsupported: true, doc: "set GPUs in the manifest (scale.gpu)"},
				{name: "min", in: inForm, kind: kindNumber, most: 10_000, doc: "fewest processes of autoscaling"},
				{name: "max", in: inForm, kind: kindNumber, most: 10_000, doc: "most processes of autoscaling"},
			},
			serve: scaleService,
		},
		{
			method: "POST", path: "/apps/{app}/services/{service}/restart", summary: "Replace the processes of a service",
			right: rightDeploy, calls: []string{"Restart"},
			serve: func(c *call) error {
				return c.stopCopies("restart", func(ctx context.Context) error {
					return c.rack.Restart(ctx, c.app(), c.service())
				})
			},
		},
		{
			method: "GET", path: "/apps/{app}/balancers", summary: "List TCP and UDP ports", right: rightRead,
			calls:  []string{"ListBalancers", "GetRack"},
			answer: []shapes.Balancer{}, serve: func(c *call) error {
				list, err := c.rack.Balancers(c, c.app())
				if err != nil {
					return err
				}
				rack, err := c.rack.Rack(c)
				return c.json(shapes.BalancersOf(list, rack.Domain), err)
			},
		},
	}
}

// service returns the service in the path.
func (c *call) service() api.ServiceName { return api.ServiceName(c.text("service")) }

func listServices(c *call) error {
	list, err := c.rack.Services(c, c.app())
	if err != nil {
		return err
	}
	rack, err := c.rack.Rack(c)
	return c.json(shapes.ConvertAll(list, func(s api.ServiceInfo) shapes.Service {
		return shapes.ServiceOf(s, c.app(), rack.Name)
	}), err)
}

// optional returns a parameter that is a number; nil if it is not given.
func (c *call) optional(name string) *int {
	if n, ok := arg[int](c, name); ok {
		return &n
	}
	return nil
}

// countForMin turns a minimum for a service that is not autoscaled into a count, as Convox does. It never stops a copy.
func (c *call) countForMin(s *client.Scale) error {
	list, err := c.rack.Services(c, c.app())
	i := slices.IndexFunc(list, func(s api.ServiceInfo) bool { return s.Name == c.service() })
	if i >= 0 && list[i].Max == 0 {
		s.Count, s.Min = new(max(list[i].Count, *s.Min)), nil
	}
	return err
}

func scaleService(c *call) error {
	s := client.Scale{Count: c.optional("count")}
	if s.Count == nil {
		s.Min, s.Max = c.optional("min"), c.optional("max")
	}
	if s.Min != nil && s.Max == nil {
		if err := c.countForMin(&s); err != nil {
			return err
		}
	}
	if n, ok := arg[int](c, "cpu"); ok {
		cpu := api.MilliCPU(n)
		s.CPU = &cpu
	}
	if n, ok := arg[int](c, "memory"); ok {
		memory := api.Bytes(n) * api.MiB
		s.Memory = &memory
	}
	return c.stopCopies("scale", func(ctx context.Context) error {
		_, err := c.rack.Scale(ctx, c.app(), c.service(), s)
		return err
	})
}

// stopCopies answers a request that may need consent to discard files outside of volumes. The Convox CLI cannot give
// that consent, so the refusal names the command of the rack's own CLI.
func (c *call) stopCopies(command string, do func(context.Context) error) error {
	err := do(client.WithConsent(c, api.ConsentAsk))
	if api.ReasonOf(err) == api.ReasonNeedsConsent {
		return api.Errorf(api.CodeConflict, "%s; nothing was changed; to confirm this once, use slipway %s with --yes",
			err, command).Because(api.ReasonNeedsConsent)
	}
	return c.ok(err)
}
