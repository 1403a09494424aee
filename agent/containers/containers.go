// Package containers makes the container of a process, with everything that it needs on its node: the image, a network,
// volumes and other directories, files, devices and ports. It runs the commands that belong to a container, and removes
// all of it when the process has ended. It decides nothing: the supervisors of package agent say what is next.
package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"

	"slipway/agent/memory"
	"slipway/agent/strays"
	"slipway/api"
	"slipway/runtime"
)

// stopSlack is the time limit for cleanup that continues after its context was cancelled.
const stopSlack = 30 * time.Second

// Networks manages the networks of processes.
type Networks interface {
	// Add returns the network of a process and its address. It creates the network if necessary.
	Add(ctx context.Context, a *api.Assignment) (runtime.Network, string, error)
	// Remove removes the network; an unknown process is not an error.
	Remove(ctx context.Context, id api.ProcessID) error
}

// Logs has the log directories of processes.
type Logs interface {
	TaskDir(a *api.Assignment) (string, error)
	// Dir returns the directory for the log of a process, and creates it if necessary.
	Dir(id api.ProcessID, app api.AppName, service api.ServiceName, release api.ReleaseID) (string, error)
}

// Config holds what the containers of a node need.
type Config struct {
	Dir      string // the node's directory: it holds the volumes, and the other directories of processes
	Runtime  runtime.Runtime
	Networks Networks
	Logs     Logs
	Devices  []api.Device // of the node
	Memory   api.Bytes    // that the node has for its processes
	Kernel   string       // the release of Linux, such as 6.1.0-28-amd64
	// Fetch reads the archive of a config from a server, by APP@DIGEST of its image.
	Fetch func(ctx context.Context, image string) (io.ReadCloser, error)
	// Note adds a line to the log of a process.
	Note func(id api.ProcessID, text string)
	// DeviceNodes returns the files that a process needs for a device, by the name of one of its instances.
	DeviceNodes func(instance string) []string
	// Privileged allows privileged containers and added capabilities. The operator of the pool decides.
	Privileged bool
	Users      *Users
	Strays     strays.Store // has the files that go into new volumes
	Log        *slog.Logger // may be nil
}

// Engine executes what the supervisors decide, with a container runtime, networks and volumes.
type Engine struct {
	Config
	reservations *reservations
	starts       starts
	nfs          mounter
	seeding      sync.Mutex                        // several services may share a new volume
	taking       sync.Mutex                        // held while a volume takes the files of old copies
	restarted    sync.Map                          // has the IDs of the processes that restart in place
	syncUsers    map[api.ProcessID]*api.Assignment // the processes whose volumes follow the source; guarded by seeding
}

// New returns the engine of a node.
func New(c Config) *Engine {
	return &Engine{Config: c, reservations: newReservations(c.Devices), nfs: mountNFS,
		syncUsers: map[api.ProcessID]*api.Assignment{}}
}

// Pull makes sure that the image is on the node.
func (c *Engine) Pull(ctx context.Context, a *api.Assignment) error {
	if a.Image.Digest == "" {
		return api.Errorf(api.CodeInvalid, "service %s has no image in release %s", a.Service, a.Release)
	}
	if _, err := c.Runtime.Pull(ctx, a.Image.Ref(), nil); err != nil {
		return fmt.Errorf("pull image of %s: %w", a.Service, err)
	}
	return nil
}

// Create claims the grant and creates network, volumes and container. After an error only directories are left, which
// Remove deletes. If the engine does not answer, it may still have a container that runs, so the process keeps its
// grant.
func (c *Engine) Create(ctx context.Context, a *api.Assignment) (addr string, err error) {
	if err := c.awaitDonors(ctx, a); err != nil { // before it counts as starting, which would delay their removal
		return "", err
	}
	defer c.starts.begin()()
	defer func() {
		if err != nil && api.CodeOf(err) != api.CodeUnavailable && !c.restarts(a.Process) {
			c.reservations.release(a.Process)
		}
	}()
	if data := c.exclusive(a); data != "" {
		if err := c.reservations.waitAndClaim(ctx, a.Process, data); err != nil {
			return "", err
		}
	}
	if err := c.reservations.claim(a.Process, a.Grant); err != nil {
		return "", err
	}
	if err := c.expect(a); err != nil {
		return "", err
	}
	if err := c.expectNew(a); err != nil {
		return "", err
	}
	defer func() {
		if err != nil && !c.restarts(a.Process) {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopSlack)
			defer cancel()
			if again := c.Networks.Remove(ctx, a.Process); again != nil {
				err = fmt.Errorf("%w (and its network stays: %w)", err, again)
			}
		}
	}()
	defer func() { err = errors.Join(err, c.unmountShares(a.Process)) }()
	spec, err := c.spec(ctx, a)
	if err != nil {
		return "", err
	}
	spec.Preload = c.takeBack(a)
	spec.Connect = func() (network runtime.Network, err error) {
		if network, addr, err = c.Networks.Add(ctx, a); err != nil {
			err = fmt.Errorf("network: %w", err)
		}
		return network, err
	}
	err = c.Runtime.Create(ctx, spec)
	if api.CodeOf(err) == api.CodeConflict {
		// The container is left from before a crash and was never started.
		if err = c.Runtime.Remove(ctx, a.Process); err == nil {
			err = c.Runtime.Create(ctx, spec)
		}
	}
	if err != nil {
		return "", fmt.Errorf("create container of process %s: %w", a.Process, err)
	}
	c.openVolumes(a)
	if err := c.takeOldFiles(a); err != nil {
		return "", errors.Join(err, c.Runtime.Remove(ctx, a.Process))
	}
	if err := c.limitVolumes(ctx, a); err != nil && c.Log != nil { // it is better to run without a limit
		c.Log.Warn("storage is not a limit", "process", a.Process, "err", err)
	}
	return addr, nil
}

// spec returns the container spec for an assignment.
func (c *Engine) spec(ctx context.Context, a *api.Assignment) (runtime.Spec, error) {
	log, err := c.logDir(a)
	if err != nil {
		return runtime.Spec{}, err
	}
	s := runtime.Spec{
		ID: a.Process, Image: a.Image.Ref(),
		Env: environ(a.Env), Init: a.Spec.Init, ReadOnlyRootFS: a.Spec.Security.ReadOnlyRootFS,
		NonRoot: a.Spec.Security.RunAsNonRoot, CapDrop: a.Spec.Security.CapabilitiesDrop,
		AllowSetuid: a.Spec.Security.AllowPrivilegeEscalation, Allow32Bit: a.Spec.Security.Allow32Bit,
		Labels: labelsOf(a),
		Log:    runtime.Log{Dir: log},
		Limits: runtime.Limits{CPU: a.Spec.Scale.CPULimit, CPUShares: a.Ask.CPU,
			Memory: cmp.Or(a.Spec.Scale.MemoryLimit, a.Ask.Memory)},
		OOMScore: c.oomScore(a),
	}
	if a.Spec.Resource != "" { // parallel queries of Postgres keep their tables there
		s.Limits.ShmSize = s.Limits.Memory
	}
	if asked := a.Spec.Privileges(); len(asked) > 0 && !c.Privileged {
		return s, api.Errorf(api.CodeDenied,
			"service %s asks for privileges that this node does not give; start the agent with --allow-privileged "+
				"or remove %s from the manifest", a.Service, strings.Join(asked, " and "))
	}
	s.Privileged, s.CapAdd = a.Spec.Privileged, a.Spec.Security.CapabilitiesAdd
	if s.Users, err = c.Users.RangeOf(a); err != nil {
		return s, err
	}
	setProcess(&s, a)
	s.Devices, s.Withheld = c.devices(a.Grant), c.withheld(a.Grant)
	if s.Files, err = files(a, a.Spec.Files); err != nil {
		return s, err
	}
	if s.Mounts, err = c.mounts(ctx, a); err == nil {
		err = c.mountConfigs(ctx, a, &s)
	}
	if err == nil && a.Spec.Resource != "" {
		err = c.fitResource(ctx, a, &s)
	}
	return s, err
}

func (c *Engine) oomScore(a *api.Assignment) int {
	return memory.UserOf(a, runtime.Stats{}).OOMScore(c.Memory)
}

// logDir creates the log directory of a process.
func (c *Engine) logDir(a *api.Assignment) (string, error) {
	if a.Kind == api.KindTask {
		return c.Logs.TaskDir(a)
	}
	return c.Logs.Dir(a.Process, a.App, a.Service, a.Release)
}

// mounts creates the directories of a process. A one-off gets no path of the host, and no volume of a resource.
func (c *Engine) mounts(ctx context.Context, a *api.Assignment) (out []runtime.Mount, err error) {
	for _, v := range a.Spec.Volumes {
		if isTemporary(a, v) {
			m, err := c.temporaryVolume(a, v)
			if err != nil {
				return nil, err
			}
			out = append(out, m)
			continue
		}
		if a.Run != nil && !v.Memory && (!v.Kept() || !a.Spec.LendsVolumes()) {
			continue
		}
		m, err := c.mountWithFiles(ctx, a, v)
		if err != nil {
			return nil, err
		}
		out = append(out, m)
	}
	for _, d := range a.Spec.Mounts {
		var m runtime.Mount
		if d.Share != "" {
			m, err = c.share(ctx, a, d)
		} else {
			m, err = c.directory(a, d)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, m)
	}
	return out, nil
}

// devices returns the device nodes of the devices in a grant.
func (c *Engine) devices(grant *api.Grant) []string {
	if grant == nil {
		return nil
	}
	var out []string
	for _, d := range grant.Devices {
		for _, node := range c.DeviceNodes(d) {
			if !slices.Contains(out, node) { // GPUs share their control devices
				out = append(out, node)
			}
		}
	}
	return out
}

// withheld returns the devices of the node that a grant with devices does not have.
func (c *Engine) withheld(grant *api.Grant) (out []string) {
	if grant == nil || len(grant.Devices) == 0 {
		return nil
	}
	for _, d := range c.Devices {
		out = append(out, d.Instances...)
	}
	return slices.DeleteFunc(out, func(instance string) bool { return slices.Contains(grant.Devices, instance) })
}

// environ returns an environment as sorted NAME=value strings.
func environ(env map[string]string) []string {
	out := make([]string, 0, len(env))
	for name, value := range env {
		out = append(out, name+"="+value)
	}
	sort.Strings(out)
	return out
}

// hostPaths are the only host paths that a volume may name. All are mounted read-only. That does not keep a
// process from the environments and files of others, which /proc leads to, so they are a privilege.
var hostPaths = []string{"/proc", "/sys/fs/cgroup"}

// mount returns the mount of a volume. The runtime creates its directory, from the image.
func (c *Engine) mount(a *api.Assignment, v api.Volume) (runtime.Mount, error) {
	switch {
	case v.Memory:
		return runtime.Mount{Target: v.Path, Size: v.Size}, nil
	case v.Host != "":
		if !slices.Contains(hostPaths, filepath.Clean(v.Host)) {
			return runtime.Mount{}, api.Errorf(api.CodeDenied, "service %s: host path %q may not be mounted", a.Service, v.Host)
		}
		return runtime.Mount{Source: filepath.Clean(v.Host), Target: v.Path, ReadOnly: true}, nil
	}
	dir := c.pathOf(a, v)
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return runtime.Mount{}, api.Errorf(api.CodeInternal, "volume %q of service %s: %w", v.Name, a.Service, err)
	}
	if v.Sub != "" {
		return c.subdirectory(a, v, dir)
	}
	m := runtime.Mount{Source: dir, Target: v.Path, ReadOnly: v.ReadOnly, Fill: true}
	if v.Shared {
		m.Shared = dir
	}
	return m, nil
}

// Start starts the main process. It is no error if that was started before: if the engine crashes while it starts a
// process, its answer is lost.
func (c *Engine) Start(ctx context.Context, id api.ProcessID) error {
	if _, err := c.Runtime.Start(ctx, id); err != nil && api.CodeOf(err) != api.CodeConflict {
		return fmt.Errorf("start process %s: %w", id, err)
	}
	return nil
}

// Signal signals the main process. It is no error if that has already ended.
func (c *Engine) Signal(ctx context.Context, id api.ProcessID, sig syscall.Signal) error {
	if err := c.Runtime.Signal(ctx, id, sig); err != nil && api.CodeOf(err) != api.CodeNotFound {
		return fmt.Errorf("signal process %s: %w", id, err)
	}
	return nil
}

// Remove removes container and network. The log stays, and so do the volumes, unless the app is deleted. It lets
// processes that start go first, unless one may wait for what this one holds.
func (c *Engine) Remove(ctx context.Context, a *api.Assignment) error {
	id := a.Process
	if a.Grant == nil && c.exclusive(a) == "" {
		c.starts.await(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopSlack)
	defer cancel()
	if a.Spec.InitContainer != nil {
		if err := c.Runtime.Remove(ctx, InitOf(id)); err != nil {
			return fmt.Errorf("remove init container of process %s: %w", id, err)
		}
	}
	if err := c.Runtime.Remove(ctx, id); err != nil {
		return fmt.Errorf("remove container of process %s: %w", id, err)
	}
	if err := c.Networks.Remove(ctx, id); err != nil {
		return fmt.Errorf("remove network of process %s: %w", id, err)
	}
	if err := errors.Join(c.unmountShares(id), c.clear(id)); err != nil {
		return fmt.Errorf("remove directories of process %s: %w", id, err)
	}
	c.reservations.release(id)
	c.restarted.Delete(id)
	if err := c.endSync(ctx, a); err != nil || !a.Purge || c.usedLater(a) {
		return err
	}
	if err := os.RemoveAll(c.volumeDir(a)); err != nil {
		return fmt.Errorf("remove volumes of app %s: %w", a.App, err)
	}
	_ = os.Remove(filepath.Dir(c.volumeDir(a))) // fails while another service has volumes
	return nil
}

// Adopt records what a process holds that a previous agent started, and updates its OOM score.
func (c *Engine) Adopt(a *api.Assignment) {
	c.beginSync(a)
	if engine, ok := c.Runtime.(runtime.Evictor); ok {
		engine.SetOOMScore(a.Process, c.oomScore(a))
	}
	c.reservations.adopt(a.Process, a.Grant, c.exclusive(a))
}

// exclusive returns the name of the data that only one process may use at a time; "" for none. After a network
// failure, a node may still run a process that the servers have given up when it receives the successor.
func (c *Engine) exclusive(a *api.Assignment) string {
	switch {
	case a.Run != nil:
		return ""
	case a.Spec.Stateful():
		return fmt.Sprintf("volumes %s@%d", c.volumeDir(a), a.Slot)
	case a.Spec.Singleton && slices.ContainsFunc(a.Spec.Volumes, func(v api.Volume) bool { return v.Kept() }):
		return fmt.Sprintf("volumes %s of %s", c.volumeDir(a), a.Service) // others may share them
	}
	return ""
}

// volumeDir returns the directory for the volumes of a service.
func (c *Engine) volumeDir(a *api.Assignment) string {
	return filepath.Join(c.Dir, "volumes", cmp.Or(a.Volumes, string(a.App)), homeOf(a))
}

func homeOf(a *api.Assignment) string { return string(cmp.Or(a.Spec.VolumeHome, a.Service)) }
