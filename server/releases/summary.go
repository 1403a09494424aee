package releases

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"slipway/api"
	"slipway/manifest"
	"slipway/server/metrics"
)

// Summary is what is often needed from the manifest of a release. It contains no values of the environment.
type Summary struct {
	Err      error                      // why the release cannot be deployed; nil if it can
	Commands map[api.ServiceName]string // as written in the manifest
	Notes    []string                   // what it asks for and the rack does not support
	Unlinked []string                   // resources that its services use but cannot find
	Unused   []string                   // variables that no service gets
	Supplied []api.SuppliedVariable     // variables that the rack gives to services
	Given    []api.ResourceName         // resources that do not run, because a variable has their URL

	Exposures  []manifest.Exposure // protections that its manifest asks for in vain
	Unenforced []string            // protections that an earlier version of the rack has left out of it
}

// summaryCache has the summaries of releases. A release never changes, so it is read once. The cache is not part of the
// state, because the next version of the program may read more from the same manifest.
type summaryCache struct {
	mu  sync.Mutex
	all map[api.ReleaseID]*Summary
}

// summariesMax limits the number of cached summaries.
const summariesMax = 1000

func (k *summaryCache) get(id api.ReleaseID) (*Summary, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	r, ok := k.all[id]
	return r, ok
}

func (k *summaryCache) keep(id api.ReleaseID, r *Summary) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.all == nil {
		k.all = map[api.ReleaseID]*Summary{}
	}
	for other := range k.all { // any one
		if len(k.all) >= summariesMax {
			delete(k.all, other)
		}
	}
	k.all[id] = r
}

// Summarize returns what the rack needs from the manifest of a release, read with its environment.
func (mk *Maker) Summarize(r *api.Release) (*Summary, error) {
	if known, ok := mk.summaries.get(r.ID); ok {
		return known, nil
	}
	env, err := mk.Values(r)
	if err != nil {
		return nil, err
	}
	files, err := mk.FilesOf(r.Build, r.Manifest, nil)
	if err != nil {
		return nil, err
	}
	o := mk.OptionsOf(r,
		manifest.Options{Env: env, AllowPrivileged: mk.cfg.AllowPrivileged, CheckHostPaths: true, Files: files})
	m, err := manifest.Load(r.Manifest, o)
	out := &Summary{}
	if err != nil {
		out.Err = fmt.Errorf("release %s cannot be deployed: %w", r.ID, err)
		o.SkipRequired, o.AllowPrivileged, o.CheckHostPaths = true, true, false
		m, err = manifest.Load(r.Manifest, o)
	}
	if err == nil {
		out.Unused = m.Unused()
		out.Exposures, out.Unenforced = m.Exposures(), unenforced(m, r.Services)
		out.Supplied = m.Supplied()
		out.Given = givenResources(m)
		out.Commands, out.Notes, out.Unlinked = CommandsOf(m),
			slices.Concat(notesOf(m), idleTimers(m, r.Timers), unsupportedFeatures(m, r.Services)), m.Unlinked()
	}
	mk.summaries.keep(r.ID, out)
	return out, nil
}

// CommandsOf returns the commands of services as they are written in the manifest.
func CommandsOf(m *manifest.Manifest) map[api.ServiceName]string {
	out := map[api.ServiceName]string{}
	for i := range m.Services {
		out[m.Services[i].Spec.Name] = m.Services[i].Source
	}
	return out
}

// unsupportedFeatures lists what services have in the manifest but not in their release, because the rack did not
// support it when the release was created.
func unsupportedFeatures(m *manifest.Manifest, made []api.ServiceSpec) (out []string) {
	for i := range m.Services {
		wants := &m.Services[i].Spec
		at := slices.IndexFunc(made, func(s api.ServiceSpec) bool { return s.Name == wants.Name })
		if at < 0 {
			continue
		}
		var without []string
		if len(wants.Files) > len(made[at].Files) {
			without = append(without, "configs and secrets as files")
		}
		if len(wants.Mounts)+len(wants.Volumes) > len(made[at].Mounts)+len(made[at].Volumes) { // see replaceShares
			without = append(without, "some of its volumeOptions")
		}
		if len(wants.Moments) > len(made[at].Moments) {
			without = append(without, "lifecycle")
		}
		if wants.InitContainer != nil && made[at].InitContainer == nil {
			without = append(without, "initContainer")
		}
		if wants.Certificate != "" && made[at].Certificate == "" {
			without = append(without, "its certificate")
		}
		if wants.Overlap && !made[at].Overlap {
			without = append(without, "deployment.overlap")
		}
		if wants.OwnEntrypoint && !made[at].OwnEntrypoint {
			without = append(without, "its entrypoint")
		}
		if wants.User != made[at].User || wants.WorkDir != made[at].WorkDir {
			without = append(without, "its user or workdir")
		}
		if wants.Watch != made[at].Watch {
			without = append(without, "deployment.watch")
		}
		if len(without) > 0 {
			out = append(out,
				fmt.Sprintf("service %s starts without %s, which the rack did not support when this release was created; finish the upgrade of the rack, if there is one (slipway rack upgrade), and deploy again",
					wants.Name, strings.Join(without, ", ")))
		}
	}
	return out
}

// notesOf is the one list of notes and warnings about a manifest. Every client shows it.
func notesOf(m *manifest.Manifest) []string {
	return slices.Concat(m.AllNotes(), wrongQueries(m))
}

// wrongQueries lists the targets that the number of copies cannot follow, and the measures that a canary cannot use,
// because nobody can answer their query.
func wrongQueries(m *manifest.Manifest) (notes []string) {
	for i := range m.Services {
		spec := &m.Services[i].Spec
		for _, q := range cmp.Or(spec.Canary, &api.Canary{}).Queries {
			if err := metrics.CheckQuery(q.Query); err != nil {
				notes = append(notes, fmt.Sprintf("the canary of service %s will wait for you, because %q is no PromQL: %v",
					spec.Name, q.Query, err))
			}
		}
		if spec.Scale.Targets == nil || spec.Scale.Targets.Queries == nil {
			continue
		}
		for _, q := range *spec.Scale.Targets.Queries {
			if err := metrics.CheckQuery(q.Query); err != nil {
				notes = append(notes, fmt.Sprintf("service %s does not follow the target %q, which is no PromQL: %v", spec.Name,
					q.Query, err))
			}
		}
	}
	return notes
}
