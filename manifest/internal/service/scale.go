package service

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// autoscaleMax is the default maximum of copies of an autoscaled service.
const autoscaleMax = 10

// scale reads the number of copies, as a count, a range or a map, and the resources that each copy requests.
func (l *Loader) scale(spec *api.ServiceSpec, n *tree.Node) {
	s, d := n.Get("scale"), defaultsOf(l.Dialect)
	low, high := l.count(spec, s)

	gpu := s.Get("gpu")
	gpus := gpu.Get("count").Number(gpu.Number(0))
	// The default request is the limit, if there is one. A service with a GPU requests no CPU or memory by default.
	limit := cpuOf(s.Get("limit", "cpu"), d.core)
	cpu, memory := cmp.Or(limit, milli(d.cpu, d.core)), cmp.Or(s.Get("limit", "memory").Number(0), 512)
	if gpus > 0 {
		cpu, memory = 0, 0
	}
	if own := s.Get("cpu"); own.Number(0) > 0 || cpuOf(own, d.core) > 0 {
		cpu = cpuOf(own, d.core)
	}
	spec.Scale = api.Scale{
		Count: low, Min: low, Max: high,
		Ask: api.Amount{
			CPU:    cpu,
			Memory: megabytes(cmp.Or(s.Get("memory").Number(0), memory)),
		},
		CPULimit:    limit,
		MemoryLimit: megabytes(s.Get("limit", "memory").Number(0)),
	}
	if gpus > 0 {
		spec.Devices = append(spec.Devices,
			api.DeviceAsk{Kind: "gpu", Vendor: gpu.Get("vendor").String("nvidia"), Count: gpus})
	}
	spec.Scale.Targets = l.targets(spec, s)
	l.cooldown(spec.Scale.Targets, s.Get("cooldown"))
	l.sleep(spec, s)
	l.checkScale(spec, s)
}

// targets reads the utilisation targets for autoscaling, in the syntax of either dialect.
func (l *Loader) targets(spec *api.ServiceSpec, s *tree.Node) *api.ScaleTargets {
	shares := map[string]int{}
	queries := l.queries(s, shares)
	percent := func(name string) int {
		auto := s.Get("autoscale", name)
		n, _ := strconv.ParseFloat(auto.String(auto.Get("threshold").String("0")), 64) // already checked
		return s.Get("targets", name).Number(cmp.Or(int(math.Ceil(n)), shares[name]))
	}
	l.cloudWatch(s.Get("targets", "custom"))
	t := api.ScaleTargets{CPU: percent("cpu"), Memory: percent("memory"), Queries: queries}
	if requests := s.Get("targets", "requests"); requests != nil && !spec.Routed() {
		l.NotActing(requests.Path)
		l.Instead(requests.Path, "only routers count requests, and they send none to this service; write scale.targets.cpu")
	} else {
		t.Requests = requests.Number(0)
	}
	if latency := s.Get("targets", "latency"); latency != nil {
		if t == (api.ScaleTargets{}) || !spec.Routed() {
			l.Problem(latency, "service %s: targets.latency needs requests from outside, and another target", spec.Name).
				Hint("add a port, and a target that says when fewer copies are enough, such as cpu: 70")
		}
		t.Latency = latency.Number(0)
	}
	if t == (api.ScaleTargets{}) || spec.Agent || spec.Scale.Max <= spec.Scale.Min {
		return nil
	}
	return &t
}

// cooldown reads how long autoscaling waits: one time for both directions, or one for each.
func (l *Loader) cooldown(t *api.ScaleTargets, n *tree.Node) {
	switch {
	case n == nil:
	case t == nil:
		l.NotActing(n.Path)
		l.Instead(n.Path, "it is for autoscaling; add a maximum and a target, such as targets: {cpu: 70}")
	case n.Is(tree.Table):
		t.Cooldown = &api.Cooldown{
			Up: n.Get("up").Seconds(0), Down: n.Get("down").Seconds(int(api.CooldownDefault.Seconds())),
		}
	default:
		t.Cooldown = &api.Cooldown{Up: n.Seconds(0), Down: n.Seconds(0)}
	}
}

// count reads the minimum and maximum number of copies. min and max of v3 take precedence over count.
func (l *Loader) count(spec *api.ServiceSpec, s *tree.Node) (low, high int) {
	low, high = 1, 1
	count := s
	if s.Is(tree.Table) {
		count = s.Get("count")
	}
	if count.Is(tree.Scalar) {
		if a, b, ok := values.ParseRange(count.Text); ok {
			low, high = a, b
		}
	} else if count.Is(tree.Table) {
		low = count.Get("min").Number(1)
		high = count.Get("max").Number(max(1, low))
	}
	// A maximum without a minimum is the count, unless the service is autoscaled.
	if most := s.Get("max"); most != nil && s.Get("min") == nil && s.Get("count") == nil &&
		s.Get("autoscale") == nil && s.Get("keda") == nil {
		low = most.Number(low)
	}
	single := low == high
	low = s.Get("min").Number(low)
	if single {
		high = max(low, high)
		if s.Get("autoscale") != nil || s.Get("keda") != nil {
			high = max(low, autoscaleMax)
		}
		if s.Get("count") == nil && s.Get("autoscale") == nil && s.Get("keda") == nil &&
			s.Get("max") == nil && s.Get("idle") == nil {
			high = low
		}
	}
	high = s.Get("max").Number(high)
	if high < low {
		l.Problem(count.Or(s), "service %s: scale.max must be >= scale.min", spec.Name)
	}
	return low, high
}

func (l *Loader) checkScale(spec *api.ServiceSpec, s *tree.Node) {
	scale, limit := spec.Scale, s.Get("limit")
	if vpa := s.Get("vpa"); vpa.Is(tree.Table) {
		if vpa.Get("updateMode") == nil {
			l.Problem(vpa, "service %s: scale.vpa has no updateMode", spec.Name).Hint("add updateMode: Off, Initial or Recreate")
		}
		if vpa.Get("cpuOnly").Flag(false) && vpa.Get("memOnly").Flag(false) {
			l.Problem(vpa, "service %s: scale.vpa can not have both cpuOnly and memOnly", spec.Name).Hint("remove one of them")
		}
	}
	if scale.CPULimit != 0 && scale.CPULimit < scale.Ask.CPU {
		l.Problem(limit.Get("cpu"), "cpu limit can not be less cpu request").Hint("raise scale.limit.cpu or lower scale.cpu")
	}
	if scale.MemoryLimit != 0 && scale.MemoryLimit < scale.Ask.Memory {
		l.Problem(limit.Get("memory"),
			"memory limit can not be less memory request").Hint("raise scale.limit.memory or lower scale.memory")
	}

	auto := s.Get("autoscale")
	if auto == nil {
		if scale.Max > max(scale.Min, scale.Count) && scale.Targets == nil {
			// Without autoscaling the minimum applies, and the maximum has no effect yet.
			path := s.Get("count").Or(s).Path + ".max"
			if most := s.Get("max"); most != nil {
				path = most.Path
			}
			l.NotActing(path)
			l.Instead(path, "without a target the minimum runs; add one, such as targets: {cpu: 70}")
			if spec.Agent {
				l.Instead(path, "an agent runs once per node")
			}
		}
		if keda := s.Get("keda"); keda != nil && spec.Agent {
			l.Warn(keda, "service %s: scale.keda is ignored, an agent runs once per node", spec.Name).Lost = true
		}
		return
	}
	if spec.Agent {
		l.Warn(auto, "service %s: scale.autoscale is ignored, an agent runs once per node", spec.Name).Lost = true
		return
	}
	if scale.Max <= scale.Min {
		l.Problem(auto, "service %s: scale.max must be > scale.min with scale.autoscale", spec.Name)
	}
	for _, item := range auto.Get("custom").Elements() {
		switch name := item.Get("name"); {
		case strings.HasPrefix(strings.ToLower(name.String("")), "convox-"):
			l.Problem(name, "service %s: the name of a custom trigger can not begin with convox-",
				spec.Name).Hint("choose another name")
		case name != nil && !values.Label(name.Text):
			l.Problem(name, "service %s: the name of a custom trigger must contain only lowercase alphanumeric and dashes%s",
				spec.Name, tree.Got(name))
		}
	}
	if auto.Get("gpuUtilization") != nil && len(spec.Devices) == 0 {
		l.Problem(auto, "service %s: scale.autoscale.gpuUtilization needs scale.gpu of at least 1", spec.Name)
	}
	if scale.Min == 0 && scale.Idle == 0 && !l.scalesFromZero(s) {
		l.Problem(auto,
			"service %s: scale.min can not be 0 with only cpu, memory or cron to scale by: no copy means no load, and none would ever start", spec.Name).
			Hint("raise scale.min to 1, or scale by queueDepth")
	}
}

// scalesFromZero reports whether a service with no copies has a trigger that can start one.
func (l *Loader) scalesFromZero(s *tree.Node) bool {
	auto := s.Get("autoscale")
	wakes := auto.Get("queueDepth") != nil || auto.Get("gpuUtilization") != nil || s.Get("keda") != nil
	for _, item := range triggers(s) {
		wakes = wakes || !slices.Contains([]string{"cpu", "memory", "cron"}, strings.ToLower(item.Get("type").String("")))
	}
	return wakes
}

// cpuOf reads an amount of CPU; 0 if there is none. A whole number counts the parts of a core that the dialect has.
func cpuOf(n *tree.Node, core int) api.MilliCPU {
	if parts := n.Number(-1); parts >= 0 {
		return milli(parts, core)
	}
	cpu, _ := api.ParseCPU(n.String("")) // the grammar reports errors
	return cpu
}

// milli converts cpu in parts of a core to thousandths.
func milli(n, core int) api.MilliCPU { return api.MilliCPU(n * 1000 / core) }

func megabytes(n int) api.Bytes { return api.Bytes(n) * api.MiB }
