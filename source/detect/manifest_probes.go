package detect

import (
	"cmp"
	"strconv"
)

// Probe is a health check that the file of another platform describes. It has a Path or a Command, or is TCP.
type Probe struct {
	Path    string
	Command []string
	TCP     bool
	Port    int // 0 for that of the service
	// Grace, Interval and Timeout are in seconds, and Attempts is the number of failures in a row that count.
	Grace, Interval, Timeout, Attempts int
}

// health adds the checks of a service.
func (s *Service) health(b *lines) {
	switch p := s.Readiness; {
	case p != nil:
		b.put("    health", p.inline("retries", "tcp", when(p.TCP, "true"), "port", strconv.Itoa(p.Port)))
	case s.Health != "":
		b.put("    health", quoted(s.Health))
	case s.Listens:
		b.put("    health", "{tcp: true}")
	}
	if p := s.Startup; p != nil {
		b.put("    startupProbe", p.inline("failureThreshold",
			"tcpSocketPort", when(p.TCP, strconv.Itoa(cmp.Or(p.Port, s.Port))), "port", when(!p.TCP, strconv.Itoa(p.Port))))
	}
	if p := s.Liveness; p != nil {
		b.put("    liveness", p.inline("failureThreshold", "port", strconv.Itoa(p.Port)))
	}
	b.put("    deployment", inline("watch", strconv.Itoa(s.Watch)))
}

// inline returns a probe as a map in one line, with some more keys and values. attempts is the key for Attempts.
func (p *Probe) inline(attempts string, more ...string) string {
	command := make([]string, len(p.Command))
	for i, word := range p.Command {
		command[i] = literal(word)
	}
	pairs := append([]string{
		"path", when(p.Path != "", strconv.Quote(literal(p.Path))), "command", when(len(command) > 0, list(command)),
	}, more...)
	return inline(append(pairs, "grace", strconv.Itoa(p.Grace), "interval", strconv.Itoa(p.Interval),
		"timeout", strconv.Itoa(p.Timeout), attempts, strconv.Itoa(p.Attempts))...)
}
