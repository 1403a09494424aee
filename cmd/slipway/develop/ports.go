package develop

import (
	"cmp"
	"context"
	"fmt"

	"slipway/api"
	"slipway/cmd/slipway/commands"
)

// port is a port of a service or resource that is forwarded to this machine.
type port struct {
	service api.ServiceName
	name    string // for people
	number  int
}

// forward forwards the ports that are not forwarded yet, and prints where to reach the app.
func (s *session) forward(ctx context.Context) error {
	services, err := s.rack.Services(ctx, s.app)
	if err != nil {
		return err
	}
	urls := map[api.ServiceName]string{}
	for _, one := range services {
		urls[one.Name] = one.URL
	}
	ports, err := s.ports(ctx)
	if err != nil {
		return err
	}
	said := *s.Shell
	said.Err = s.screen.writer("start")
	for _, p := range ports {
		if s.forwarded[p] {
			continue
		}
		at, serve, err := commands.New(&said).Forward(ctx, s.rack, s.app, p.service, uint16(p.number), p.number+s.flags.shift)
		if err != nil {
			return err
		}
		s.forwarded[p] = true
		s.tasks.Go(serve)
		text := fmt.Sprintf("%s is at %s", p.name, at)
		if url := urls[p.service]; url != "" && p.name == string(p.service) {
			text = fmt.Sprintf("%s is at %s and http://%s", p.name, url, at)
		}
		s.screen.print("start", text)
	}
	return nil
}

// ports lists the TCP ports of the services and resources.
func (s *session) ports(ctx context.Context) (ports []port, err error) {
	newest := s.builds[len(s.builds)-1].plan.manifest
	for i := range newest.Services {
		spec := &newest.Services[i].Spec
		if spec.Image == api.BoxImage { // a relay
			continue
		}
		if spec.Port.Number != 0 {
			ports = append(ports, port{spec.Name, string(spec.Name), spec.Port.Number})
		}
		for _, p := range spec.Ports {
			if p.Scheme != api.SchemeUDP && p.Number != spec.Port.Number {
				ports = append(ports, port{spec.Name, fmt.Sprintf("port %d of %s", p.Number, spec.Name), p.Number})
			}
		}
	}
	resources, err := s.rack.Resources(ctx, s.app)
	for _, r := range resources {
		if service := cmp.Or(r.Service, r.Client); service != "" && r.Port != 0 && r.Type != api.TypeBucket {
			ports = append(ports, port{service, string(r.Name), r.Port})
		}
	}
	return ports, err
}
