package migrate

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// markMax is how many releases one command marks.
const markMax = 200

// markDefaults records which sizes of a release are defaults, and which its manifest asks for. Releases from before
// version 0.5 do not say that, so all of their sizes would be reserved in full.
func markDefaults(cfg Config, v *state.View) (commands []state.Command) {
	for releases := range slices.Chunk(unmarked(v), markMax) {
		var cmd state.MarkDefaults
		for _, r := range releases {
			defaults, err := cfg.Releases.DefaultsOf(r)
			if err != nil {
				cfg.Log.Warn("cannot read a release, so its sizes stay reserved in full", "release", r.ID, "err", err)
			}
			cmd.Releases = append(cmd.Releases, state.ReleaseDefaults{Release: r.ID, Services: defaults})
		}
		commands = append(commands, cmd)
	}
	return commands
}

// unmarked returns the releases whose defaults are not known, beginning with those that apps run or are moving to.
func unmarked(v *state.View) []*api.Release {
	var targets, others []*api.Release
	unknown := func(s api.ServiceSpec) bool { return s.Scale.Defaults == api.DefaultsUnknown }
	for a := range v.Apps() {
		for r := range v.Releases(a.Name) {
			switch {
			case !slices.ContainsFunc(r.Services, unknown):
			case r.ID == v.TargetRelease(a):
				targets = append(targets, r)
			default:
				others = append(others, r)
			}
		}
	}
	return append(targets, others...)
}
