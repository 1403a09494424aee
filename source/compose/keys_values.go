package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// idleKeys has the paths of the keys without effect, by the reason.
type idleKeys map[string][][]string

func (idle idleKeys) add(why, service string, path ...string) {
	idle[why] = append(idle[why], append([]string{"services", service}, path...))
}

// findIdleValues adds what has no effect in the keys of a service that are taken.
func (c *converter) findIdleValues(s types.ServiceConfig, idle idleKeys) {
	for _, name := range sortedKeys(s.DependsOn) {
		linked := slices.ContainsFunc(s.Links, func(link string) bool { return strings.HasPrefix(link+":", name+":") })
		if s.DependsOn[name].Restart && !linked { // the library adds that for a link
			idle.add("a deployment replaces only the services that have changed", s.Name, "depends_on", name, "restart")
		}
		if !s.DependsOn[name].Required && hasKey(c.project.Services, name) {
			idle.add("a deployment fails if one of its services does", s.Name, "depends_on", name, "required")
		}
	}
	if strings.Contains(s.Restart, ":") {
		idle.add("the rack does not limit the number of restarts", s.Name, "restart", "retries")
	}
	if s.HealthCheck != nil && s.HealthCheck.StartInterval != nil {
		idle.add("the rack chooses how often it checks a process that starts", s.Name, "healthcheck", "start_interval")
	}
	if s.Deploy != nil && strings.HasSuffix(s.Deploy.Mode, "-job") {
		idle.add("to run a service to its end, write "+extension+": {once: true}", s.Name, "deploy", "mode")
	}
	for _, v := range s.Volumes {
		if v.Bind != nil && !slices.Contains([]string{"", "private", "rprivate"}, v.Bind.Propagation) {
			idle.add("what a process mounts stays in its container", s.Name, "volumes", "bind", "propagation")
		}
	}
}

const ownResources = "the rack runs and checks its resources in its own way"

// findIdleInResource adds the keys that have no effect because a service becomes a resource. keys are as written.
func findIdleInResource(s types.ServiceConfig, keys map[string]any, idle idleKeys) {
	for _, key := range notForResources {
		if keys[key] != nil {
			idle.add(ownResources, s.Name, key)
		}
	}
	if s.CPUS == 0 && amountsOf(s).cpuLimit > 0 {
		idle.add(ownResources, s.Name, "deploy", "resources", "limits", "cpus")
	}
	if len(devicesOf(s)) > len(s.Gpus) {
		idle.add(ownResources, s.Name, "deploy", "resources", "reservations", "devices")
	}
	if isGlobal(s) {
		idle.add(ownResources, s.Name, "deploy", "mode")
	}
	if slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool { return v.Type == types.VolumeTypeTmpfs }) {
		idle.add(ownResources, s.Name, "volumes", "tmpfs")
	}
}
