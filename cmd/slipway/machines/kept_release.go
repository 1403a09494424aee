package machines

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// parcelsOfRack returns the packages for machines that join a rack with a version: those that the user names, or else
// those that the rack keeps, or else those beside this program.
func (o *Operator) parcelsOfRack(ctx context.Context, machines []*facts, version string) ([]parcel, error) {
	if len(machines) == 0 {
		return nil, nil
	}
	if o.rack == nil || o.options.Package != "" {
		return o.parcels(machines)
	}
	kept, err := o.rack.KeptRelease(ctx)
	if err != nil || kept.Version != version {
		return o.parcels(machines)
	}
	all, lacks := o.fetch(ctx, kept, machines)
	if lacks == nil {
		return all, nil
	}
	if all, err = o.parcels(machines); err != nil {
		return nil, fmt.Errorf("%w\nThe rack has no package either: %v", err, lacks)
	}
	return all, nil
}

// fetch gets the package for each machine from the rack.
func (o *Operator) fetch(ctx context.Context, kept api.KeptRelease, machines []*facts) (all []parcel, err error) {
	var names []string
	for _, f := range kept.Files {
		if packageName.MatchString(f.Name) && api.IsReleaseFile(f.Name) {
			names = append(names, f.Name)
		}
	}
	if o.fetched, err = os.MkdirTemp("", "slipway-release"); err != nil {
		return nil, err
	}
	got := map[string]pack{}
	for _, f := range machines {
		name, err := choosePackage(names, f)
		if file, _ := kept.File(name); err == nil && got[name].path == "" {
			got[name], err = o.fetchOne(ctx, file)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, parcel{got[name], f})
	}
	return all, nil
}

func (o *Operator) fetchOne(ctx context.Context, f api.ReleaseFile) (p pack, err error) {
	path := filepath.Join(o.fetched, f.Name)
	err = o.step("Getting "+f.Name+" from the rack", func() error {
		file, err := os.Create(path)
		if err != nil {
			return err
		}
		if err := errors.Join(o.rack.ReadReleaseFile(ctx, f.Name, file), file.Close()); err != nil {
			return err
		}
		if p, err = readPackage(path); err == nil && p.digest() != f.Digest {
			err = api.Errorf(api.CodeConflict, "the %s of the rack is damaged; name the package with --package", f.Name)
		}
		return err
	})
	return p, err
}

func (p pack) digest() string { return "sha256:" + p.sum }

// releaseOf returns the files of the release that some packages are from: all that SHA256SUMS lists, if they have that
// beside them.
func releaseOf(used []parcel) (all []pack) {
	add := func(p pack) {
		has := slices.ContainsFunc(all, func(o pack) bool { return o.path == p.path })
		if !has && api.IsReleaseFile(filepath.Base(p.path)) {
			all = append(all, p)
		}
	}
	for _, p := range used {
		add(p.pack)
	}
	if len(all) == 0 || !all[0].listed {
		return all
	}
	dir := filepath.Dir(all[0].path)
	sums, _ := shell.ReadText(filepath.Join(dir, sumsFile)) // it was read before
	for _, word := range strings.Fields(string(sums)) {
		if name := strings.TrimPrefix(word, "*"); api.IsReleaseFile(name) {
			if p, err := readPackage(filepath.Join(dir, name)); err == nil { // users may have only some of them
				add(p)
			}
		}
	}
	return all
}

// keep gives the rack the release that some packages are from. The rack works without it, so a failure is a warning.
func (o *Operator) keep(ctx context.Context, used []parcel) {
	files := releaseOf(used)
	if len(files) == 0 || filepath.Dir(files[0].path) == o.fetched {
		return
	}
	u, err := o.rack.PlanUpgrade(ctx)
	leader, lacking := leaderOf(group(u.Servers, u.Nodes))
	if err = errors.Join(err, lacking); err == nil {
		err = o.Step("Storing the package in the rack", func() (string, error) {
			return shell.Count(len(files), "file"), o.store(ctx, leader.Version, files)
		})
	}
	if err != nil {
		o.Say("WARNING: the rack does not keep its release, so slipway nodes add needs --package: %s",
			shell.OneLine(err.Error()))
	}
}

// store uploads files, unless the rack has them all. Those of the same version that it has besides stay.
func (o *Operator) store(ctx context.Context, version string, files []pack) error {
	own := api.KeptRelease{Version: version}
	for _, p := range files {
		info, err := os.Stat(p.path)
		if err != nil {
			return err
		}
		own.Files = append(own.Files, api.ReleaseFile{Name: info.Name(), Digest: p.digest(), Size: api.Bytes(info.Size())})
	}
	both := api.KeptRelease{Version: version, Files: slices.Clone(own.Files)}
	before, _ := o.rack.KeptRelease(ctx) // it may have none
	for _, f := range before.Files {
		if _, has := own.File(f.Name); !has && before.Version == version {
			both.Files = append(both.Files, f)
		}
	}
	if before.Version == version && o.rack.KeepRelease(ctx, both) == nil {
		return nil
	}
	for _, p := range files {
		if err := o.upload(ctx, p); err != nil {
			return err
		}
	}
	if err := o.rack.KeepRelease(ctx, both); api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	return o.rack.KeepRelease(ctx, own) // the others are lost
}

func (o *Operator) upload(ctx context.Context, p pack) error {
	file, err := os.Open(p.path)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = o.rack.UploadReleaseFile(ctx, file)
	return err
}
