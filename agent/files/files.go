// Package files reads and writes the files of volumes for the leader: for backups, restores and moves.
//
// It works as root in directories that an app controls, and may change meanwhile. So it goes from directory to
// directory by descriptors, one name at a time, and follows no link at all. It never opens a device or a pipe.
//
// Its memory does not grow with the number of files, because their lists are on the disk. It does hold the names of one
// directory, the chunks of one file, and a path for each file with hard links.
package files

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"slipway/agent/strays"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/filetree"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
	"slipway/runtime"
)

// Config describes a node.
type Config struct {
	// Dir is the directory of all volumes.
	Dir     string
	Freezer runtime.Freezer
	// Users returns the processes that have a directory as a volume, and have not ended.
	Users func(volume string) []api.ProcessID
	// Starting reports whether one of these does not run yet.
	Starting func(api.ProcessID) bool
	// Pull makes sure that an image is on the node.
	Pull   func(ctx context.Context, image api.Image) error
	Strays strays.Store
	// FreezeMax is how long processes are frozen at most; 0 means ten seconds.
	FreezeMax time.Duration
}

// Node does the jobs of a node.
type Node struct {
	cfg Config
	// freezing is full while a backup has frozen processes, so that no other one thaws them.
	freezing chan struct{}
}

// New returns a Node.
func New(cfg Config) *Node {
	if cfg.FreezeMax == 0 {
		cfg.FreezeMax = 10 * time.Second
	}
	return &Node{cfg: cfg, freezing: make(chan struct{}, 1)}
}

// workPrefix begins the names of the directories in which jobs keep what they need meanwhile. They are beside the
// volumes, so that files can be renamed into these. No app has such a name.
const workPrefix = "@work-"

// Leftovers returns the directories of the jobs of an earlier agent, for the caller to remove. It first undoes a swap
// that was left half done, and leaves out a directory for which that fails. Call it before Serve.
func (n *Node) Leftovers() (dirs []string, failed error) {
	entries, _ := os.ReadDir(n.cfg.Dir) // without it there are none
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), workPrefix) {
			continue
		}
		dir := filepath.Join(n.cfg.Dir, e.Name())
		if err := n.settle(dir); err != nil {
			failed = errors.Join(failed, err)
		} else {
			dirs = append(dirs, dir)
		}
	}
	return dirs, failed
}

// job is one request in progress.
type job struct {
	*Node
	filetree.Request
	conn *filetree.Conn
	dir  string // Directory, on this node
	work string
}

// Serve does the job that a stream was opened for.
func (n *Node) Serve(ctx context.Context, open *pb.Open, frames filetree.Frames) (err error) {
	r, err := pb.Unmarshal[filetree.Request](open.Query)
	if err != nil {
		return err
	}
	j := &job{Node: n, Request: r, dir: filepath.Join(n.cfg.Dir, r.Directory)}
	run, err := j.check()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(n.cfg.Dir, 0o755); err != nil {
		return explain(err)
	}
	if j.work, err = os.MkdirTemp(n.cfg.Dir, workPrefix); err != nil {
		return explain(err)
	}
	defer func() {
		if !unsettled(j.work) {
			err = errors.Join(err, os.RemoveAll(j.work))
		}
		err = explain(err)
	}()
	j.conn = filetree.NewConn(frames)
	defer j.conn.Close()
	return run(ctx)
}

// check returns the function that does a job, if its request is valid.
func (j *job) check() (func(context.Context) error, error) {
	valid := filetree.ValidPath(j.Directory) && strings.Count(j.Directory, "/") == 1 &&
		(j.Job != filetree.Replace && j.Job != filetree.Rescue || filetree.ValidPath(j.Path))
	for _, name := range j.Volumes {
		valid = valid && filetree.ValidPath(name) && !strings.Contains(name, "/")
	}
	if !valid {
		return nil, api.Errorf(api.CodeInvalid, "%q with %q is not a directory of volumes", j.Directory, j.Volumes)
	}
	switch j.Job {
	case filetree.Backup:
		return j.backUp, j.expectVolumes()
	case filetree.Rescue:
		return j.rescue, nil
	case filetree.Send:
		return j.send, j.expectVolumes()
	case filetree.Replace:
		return j.replace, j.expectVolumes()
	case filetree.Restore:
		return j.restore, nil
	case filetree.Prove:
		return j.prove, nil
	case filetree.Receive:
		return j.receive, nil
	case filetree.Supersede:
		return j.supersede, nil
	}
	return nil, api.Errorf(api.CodeInvalid, "this agent does not know the job %q; upgrade slipway there", j.Job)
}

// unusedSuffix is that of a file beside the volume of a database that may be empty; see package containers.
const unusedSuffix = "@unused"

// expectVolumes returns an error if a volume is not there. A disk that is not mounted must not be copied as no data.
func (j *job) expectVolumes() error {
	for _, name := range j.Volumes {
		dir := filepath.Join(j.dir, name)
		_, err := os.Stat(dir)
		if err == nil && j.Database && isEmpty(dir) {
			_, err = os.Stat(dir + unusedSuffix)
		}
		if err != nil {
			return api.Errorf(api.CodeNotFound, "volume %s %s, in %s", name, api.VolumeMissing, dir)
		}
	}
	return nil
}

// isEmpty reports whether a directory has no entries, apart from that of a new file system.
func isEmpty(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	names, _ := f.Readdirnames(2) // an empty one gives an error
	return len(names) == 0 || len(names) == 1 && names[0] == "lost+found"
}

// expectRoom returns an error unless the files of the job fit before the disk reaches a threshold.
func (j *job) expectRoom(limit space.Threshold) error {
	disk, err := statfs.Measure(j.work)
	if err != nil {
		return err
	}
	spare := disk.At(limit)
	if j.Size+spare > disk.Free {
		return api.Errorf(api.CodeExhausted, "its disk has %s free, and the files take %s and must leave %s; make room there",
			disk.Free, j.Size, spare)
	}
	return nil
}

// users returns the processes that have one of the volumes of the job.
func (j *job) users() map[api.ProcessID]bool {
	all := map[api.ProcessID]bool{}
	for _, name := range j.Volumes {
		for _, id := range j.cfg.Users(filepath.Join(j.dir, name)) {
			all[id] = true
		}
	}
	return all
}

// usersEvery is how often a job looks whether the processes on its volumes have ended, for at most usersMax.
const usersEvery, usersMax = 20 * time.Millisecond, 30 * time.Second

// awaitUnused waits until no process has the volumes. The servers may have given up one that still runs here.
func (j *job) awaitUnused(ctx context.Context) error {
	for began := time.Now(); len(j.users()) > 0; {
		if time.Since(began) > usersMax {
			return errors.New("a process still uses the volumes")
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(usersEvery):
		}
	}
	return nil
}

// explain says what to do about a full disk, and makes the text of an error fit to be sent: names of files need not be.
func explain(err error) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		err = api.Errorf(api.CodeExhausted, "its disk is full; make room there: %v", err)
	}
	if err == nil {
		return nil
	}
	return &api.Error{Code: api.CodeOf(err), Message: strings.ToValidUTF8(err.Error(), "?")}
}
