package containers

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/configs"
	"slipway/internal/durable"
	"slipway/runtime"
)

// fetchMax limits the wait for the files of a config.
const fetchMax = 5 * time.Minute

// files returns the files of a container whose content is in its assignment.
func files(a *api.Assignment, list []api.File) (out []runtime.File, err error) {
	for _, f := range list {
		text, ok := a.Configs[f.Config]
		if f.Secret != "" {
			text, ok = a.Secrets[f.Secret]
		}
		switch {
		case f.Image != "":
			continue
		case !ok:
			return nil, api.Errorf(api.CodeInvalid,
				"service %s: release %s has no content for the file %s; deploy the app again", a.Service, a.Release, f.Path)
		}
		if f.Config == api.BundleConfig {
			text += nodeAuthorities()
		}
		out = append(out,
			runtime.File{Path: f.Path, Text: text, Private: f.Secret != "", Writable: f.Writable, Executable: f.Executable})
	}
	return out, nil
}

// nodeAuthorities returns the CAs that this machine trusts, from where Debian or Red Hat have them.
func nodeAuthorities() string {
	for _, file := range []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"} {
		if text, err := os.ReadFile(file); err == nil {
			return string(text)
		}
	}
	return ""
}

// mountConfigs adds the configs that are files and directories of the source to a container with all its other mounts.
// Each process has a copy among its private directories.
func (c *Engine) mountConfigs(ctx context.Context, a *api.Assignment, s *runtime.Spec) error {
	first := len(s.Mounts)
	for _, f := range a.Spec.Files {
		if f.Image == "" {
			continue
		}
		source, err := c.unpack(ctx, a, f)
		if err != nil {
			return fmt.Errorf("config %s of service %s: %w", f.Config, a.Service, err)
		}
		s.Mounts = append(s.Mounts, runtime.Mount{Source: source, Target: f.Path, ReadOnly: !f.Writable, Own: f.Writable})
	}
	for _, config := range s.Mounts[first:] {
		if err := makeMountPoints(config, s); err != nil {
			return api.Errorf(api.CodeInvalid, "service %s: mount below the config at %s: %w", a.Service, config.Target, err)
		}
	}
	return nil
}

// unpack returns the path of a process's copy of a config. The copy appears whole.
func (c *Engine) unpack(ctx context.Context, a *api.Assignment, f api.File) (string, error) {
	key := sha256.Sum256(fmt.Append(nil, f))
	dir := filepath.Join(c.scratch(a.Process), fmt.Sprintf("config@%x", key[:8])) // no emptyDir has such an ID
	whole, part := filepath.Join(dir, configs.Root), dir+"@part"
	if _, err := os.Lstat(whole); err == nil {
		return whole, nil
	}
	if err := c.fetchConfig(ctx, a.App, f, part); err != nil {
		return "", err
	}
	return whole, os.Rename(part, dir)
}

// fetchConfig writes the files of a config into a directory, which it makes anew.
func (c *Engine) fetchConfig(ctx context.Context, app api.AppName, f api.File, dir string) error {
	if err := errors.Join(os.MkdirAll(filepath.Dir(dir), 0o711), os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	archive, err := c.Fetch(ctx, string(app)+"@"+f.Image)
	if err != nil {
		return err
	}
	defer archive.Close()
	return configs.Unpack(archive, dir, f.Writable)
}

// makeMountPoints creates the places for what a container mounts below a config. The engine cannot, because the config
// is read-only by then.
func makeMountPoints(config runtime.Mount, s *runtime.Spec) error {
	root, err := os.OpenRoot(filepath.Dir(config.Source))
	if err != nil {
		return err
	}
	defer root.Close()
	create := func(target string, file bool) error {
		below, inside := strings.CutPrefix(target, config.Target+"/")
		name := path.Join(configs.Root, below)
		if _, err := root.Lstat(name); !inside || !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if !file {
			return root.MkdirAll(name, 0o755)
		}
		return errors.Join(root.MkdirAll(path.Dir(name), 0o755), root.WriteFile(name, nil, 0o644))
	}
	for _, m := range s.Mounts {
		info, unknown := os.Stat(m.Source) // a volume may not exist yet
		err = errors.Join(err, create(m.Target, unknown == nil && !info.IsDir()))
	}
	for _, f := range s.Files {
		err = errors.Join(err, create(f.Path, true))
	}
	return err
}

// seed creates a volume with the files that it starts with, if it has some and does not exist. It appears whole. Each
// user may change them, since the services that share it may run as different ones.
func (c *Engine) seed(ctx context.Context, a *api.Assignment, v api.Volume) error {
	dir := c.pathOf(a, v)
	if v.Seed == "" || exists(dir) {
		return nil
	}
	c.seeding.Lock()
	defer c.seeding.Unlock()
	if exists(dir) {
		return nil
	}
	part := dir + "@seed" // no volume has such a name
	defer os.RemoveAll(part)
	if err := c.fetchConfig(ctx, a.App, api.File{Image: v.Seed, Writable: true}, part); err != nil {
		return err
	}
	err := filepath.WalkDir(part, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		info, err := f.Stat()
		if err == nil && !d.IsDir() {
			err = f.Chmod(info.Mode() | 0o666)
		}
		return errors.Join(err, f.Sync(), f.Close())
	})
	if err != nil {
		return err
	}
	return errors.Join(os.Rename(filepath.Join(part, configs.Root), dir), durable.SyncDir(filepath.Dir(dir)))
}
