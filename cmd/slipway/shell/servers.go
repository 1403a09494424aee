package shell

import (
	"context"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
)

const (
	// learnEvery is how long a saved login goes without asking for the servers of its rack, and learnMax how long that
	// may delay the end of a command.
	learnEvery = 24 * time.Hour
	learnMax   = time.Second
)

// OtherServers returns the addresses to use when the server at addr does not respond.
func OtherServers(ctx context.Context, rack *client.Client, addr string) (others []string, err error) {
	servers, err := rack.Servers(ctx)
	for _, one := range servers {
		if one.Addr != addr {
			others = append(others, one.Addr)
		}
	}
	if len(servers) < 2 { // addr may be another name of the only server
		others = nil
	}
	return others, err
}

// LearnServers asks the rack for its servers, and saves them. If that fails, the login stays as it is.
func (s *Shell) LearnServers(ctx context.Context) {
	if s.name == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, learnMax)
	defer cancel()
	if servers, err := s.Rack.Servers(ctx); err == nil {
		s.SaveServers(servers)
	}
}

// SaveServers saves the present servers of the rack with its login. The addresses that this had at first stay: they
// may lead to a server through a tunnel.
func (s *Shell) SaveServers(servers []api.Server) {
	conf, err := s.LoadConfig()
	target, saved := conf.Racks[s.name]
	if s.name == "" || err != nil || !saved {
		return
	}
	// If the login has never known another server, its own address leads to the only one. Otherwise that address may be
	// of a server that was removed.
	var addrs []string
	if len(servers) > 1 || len(target.Others)+len(target.Servers) > 0 {
		for _, one := range servers {
			addrs = append(addrs, one.Addr)
		}
	}
	if !s.stale && slices.Equal(addrs, target.Servers) {
		return
	}
	target.Servers, s.stale = addrs, false
	target.Learned = s.Now().UTC().Truncate(time.Second)
	conf.Racks[s.name] = target
	_ = s.SaveConfig(conf) // the next command tries again
}
