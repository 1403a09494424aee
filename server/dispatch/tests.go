package dispatch

import (
	"fmt"
	"slices"

	"slipway/api"
)

// confineTest keeps a process of `slipway builds test` from sending mail, and from the app's files unless the test
// is live.
func (o *origin) confineTest(a *api.Assignment) error {
	if o.p.Kind != api.KindRun || a.Spec.Resource != "" {
		return nil
	}
	own, err := o.open.Variables(o.p)
	if o.test = api.TestMode(own[api.TestVariable]); o.test == "" {
		return err
	}
	a.NoMail = true
	if o.test != api.TestLive {
		withEmptyDirectories(&a.Spec)
	}
	return nil
}

// withEmptyDirectories replaces a service's writable volumes and NFS mounts by directories that end with the process.
// It does not change what the spec shares with the state.
func withEmptyDirectories(spec *api.ServiceSpec) {
	spec.Mounts = slices.Clone(spec.Mounts)
	for i, m := range spec.Mounts {
		if m.Share != "" && !m.ReadOnly {
			spec.Mounts[i] = api.Mount{ID: fmt.Sprint("test-nfs-", i), Path: m.Path}
		}
	}
	var others []api.Volume
	for i, v := range spec.Volumes {
		if v.Kept() && !v.ReadOnly {
			spec.Mounts = append(spec.Mounts, api.Mount{ID: fmt.Sprint("test-volume-", i), Path: v.Path})
		} else {
			others = append(others, v)
		}
	}
	spec.Volumes = others
}
