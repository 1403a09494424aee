package manifest

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// container reads how the process of a service starts and stops in its container, and the commands that check it.
func (l *loader) container(s *Service, n *tree.Node) {
	spec := &s.Spec
	spec.WorkDir, spec.User, spec.TTY = n.Get("workdir").String(""), n.Get("user").String(""), n.Get("tty").Flag(false)
	if spec.User != "" && spec.Security.RunAsUser != nil {
		l.Problem(n.Get("user"), "service %s has both user and securityContext.runAsUser", spec.Name).
			Hint("remove one of them")
	}
	spec.StopSignal = strings.ToUpper(n.Get("termination", "signal").String(""))
	spec.Ulimits, spec.Sysctls = l.ulimits(n.Get("ulimits")), l.sysctls(n.Get("sysctls"))
	if slices.Equal(s.Entrypoint, []string{""}) { // Docker's other way to write an empty one
		s.Entrypoint = nil
	}
	spec.OwnEntrypoint = n.Get("entrypoint") != nil
	if len(s.Entrypoint) > 0 {
		s.Moments = values.With(s.Moments, api.MomentEntrypoint, s.Entrypoint)
	}
	l.checks(s, n)
}

// ulimits reads resource limits, sorted by name.
func (l *loader) ulimits(n *tree.Node) (limits []api.Ulimit) {
	number := func(n *tree.Node) int64 {
		v, _ := strconv.ParseInt(n.String(""), 10, 64) // the grammar reports what is no number
		return v
	}
	for _, f := range n.Entries() {
		soft, hard := f.Value, f.Value
		if !f.Value.Is(tree.Scalar) {
			soft, hard = f.Value.Get("soft"), f.Value.Get("hard")
		}
		u := api.Ulimit{Name: f.Name, Soft: number(soft), Hard: number(hard)}
		switch {
		case !slices.Contains(api.UlimitNames(), f.Name):
			l.Problem(f.Value, "%s has no limit %s", n.Path, tree.Quote(f.Name)).
				Hint("write one of " + strings.Join(slices.Sorted(slices.Values(api.UlimitNames())), ", "))
		case soft == nil || hard == nil:
			l.Problem(f.Value, "%s needs both soft and hard", f.Value.Path).Hint("or write one number for both")
		case uint64(u.Soft) > uint64(u.Hard): // -1 is the highest
			l.Problem(f.Value, "%s: soft is above hard", f.Value.Path).Hint("lower soft or raise hard")
		}
		limits = append(limits, u)
	}
	slices.SortFunc(limits, func(a, b api.Ulimit) int { return cmp.Compare(a.Name, b.Name) })
	return limits
}

// sysctls reads settings of the kernel, and refuses those that would change the whole node.
func (l *loader) sysctls(n *tree.Node) map[string]string {
	for _, f := range n.Entries() {
		switch {
		case !api.OwnSysctl(f.Name):
			l.Problem(f.Value, "%s: %s is no setting that a container has for itself", n.Path, tree.Quote(f.Name)).
				Hint("those are net.*, kernel.shm*, kernel.msg*, kernel.sem and fs.mqueue.*; set others on the nodes")
		case f.Value.Kind == tree.Nothing:
			l.Problem(f.Value, "%s has no value", f.Value.Path).Hint("add one, or remove the line")
		}
	}
	return n.Texts()
}

// checks reads the checks by command, and that of the image.
func (l *loader) checks(s *Service, n *tree.Node) {
	h, health := &s.Spec.Health, n.Get("health")
	if !h.Disabled {
		h.Retries, h.Command = health.Get("retries").Number(0), l.check(s, api.MomentHealth, health)
		h.Image = !h.Command && health.Get("image").Flag(false)
	}
	if h.Image {
		h.Overrides = api.CheckTimes{Grace: health.Get("grace").Seconds(0), Interval: health.Get("interval").Seconds(0),
			Timeout: health.Get("timeout").Seconds(0)}
	}
	if p := s.Spec.Liveness; p != nil {
		p.Command = l.check(s, api.MomentLiveness, n.Get("liveness"))
	}
	if p := s.Spec.Startup; p != nil {
		p.Command = l.check(s, api.MomentStartup, n.Get("startupProbe"))
	}
}

// check reads the command of a check, and reports whether it has one.
func (l *loader) check(s *Service, m api.Moment, n *tree.Node) bool {
	at := n.Get("command")
	if at == nil {
		return false
	}
	command := l.command(at)
	if len(command) == 0 || command[0] == "" {
		l.Problem(at, "%s is empty", at.Path).Hint("write a command that exits with 0 when all is well")
		return true
	}
	if word := command[0]; at.Is(tree.List) && (word == "CMD" || word == "CMD-SHELL") {
		l.Problem(at, "%s begins with %s, as in a Compose file", at.Path, word).Hint("write only the command")
	}
	if other := n.Get("path").Or(n.Get("tcpSocketPort")); other != nil {
		l.Warn(other, "%s is ignored, command wins", other.Path)
	}
	l.deliver(at, len(strings.Join(command, "")))
	s.Moments = values.With(s.Moments, m, command)
	return true
}
