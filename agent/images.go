package agent

import (
	"context"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/runtime"
)

// newImage is an image that will probably be deployed. A build on this node has pushed it, or the leader has named it.
type newImage struct {
	app      api.AppName
	services []api.ServiceName
	image    api.Image
}

// expect passes a new image to reconcile. If many wait there, it does nothing: their processes will pull them.
func (a *Agent) expect(n newImage) {
	select {
	case a.built <- n:
	default:
	}
}

// tellPushed is expect for a build on this node. It also tells the leader, which tells the other nodes.
func (a *Agent) tellPushed(n newImage) {
	a.expect(n)
	for _, service := range n.services {
		select {
		case a.announced <- &pb.Upcoming{App: string(n.app), Service: string(service), Image: pb.Marshal(n.image)}:
		default:
		}
	}
}

// expectUpcoming is expect for a message of the leader.
func (a *Agent) expectUpcoming(m *pb.Upcoming) {
	if image, err := pb.Unmarshal[api.Image](m.GetImage()); err == nil {
		a.expect(newImage{api.AppName(m.GetApp()), []api.ServiceName{api.ServiceName(m.GetService())}, image})
	}
}

// pullAhead begins to pull a new image if this node runs one of its services, because the next process of that service
// will most likely be here too. Hooks, an approval or the copies on other nodes may still come first. An image that
// nobody needs in the end is collected like any other. A disk that fills up gets only what is needed.
func (a *Agent) pullAhead(ctx context.Context, n newImage) {
	runs := slices.ContainsFunc(a.Assignments(), func(as api.Assignment) bool {
		return as.App == n.app && as.Kind == api.KindService && slices.Contains(n.services, as.Service)
	})
	if disk := a.lastDisk(); !runs || disk != nil && disk.Level.AtLeast(api.DiskFilling) {
		return
	}
	a.spawned.Go(func() {
		if err := a.pull(ctx, n.image); err != nil {
			a.log.Debug("image not pulled ahead", "image", n.image.Ref(), "err", err) // the process tries again
		}
	})
}

// unusedMax is how long an image stays on the node after its last process: a rollback within that time need not pull
// it again. The rack's registry keeps it longer.
const unusedMax = 3 * time.Hour

// listImages returns the node's images, and which of them a process or a container uses.
func (a *Agent) listImages(ctx context.Context) (images []runtime.ImageInfo, used map[string]bool, err error) {
	used = map[string]bool{}
	for _, as := range a.Assignments() {
		used[as.Image.Ref()], used[as.InitImage.Ref()] = true, true
	}
	containers, err := a.cfg.Runtime.List(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range containers {
		used[c.Image] = true
	}
	images, err = a.cfg.Runtime.ListImages(ctx)
	return images, used, err
}

// removeImage removes an image, unless something has begun to use it.
func (a *Agent) removeImage(ctx context.Context, ref string) error {
	end, ok := a.pins.beginRemoval(ref)
	if !ok {
		return nil
	}
	defer end()
	if err := a.cfg.Runtime.RemoveImage(ctx, ref); err != nil {
		return err
	}
	a.log.Info("image removed", "image", ref)
	return nil
}

// collectImages removes the images that no process of the node has used for unusedMax. The time counts from when this
// agent first saw them unused, so a restart begins it anew.
func (a *Agent) collectImages(ctx context.Context) {
	images, used, err := a.listImages(ctx)
	if err != nil {
		a.log.Warn("images not collected", "err", err)
		return
	}
	unused := map[string]time.Time{}
	for _, image := range images {
		if used[image.Ref] {
			continue
		}
		since, known := a.unused[image.Ref]
		if !known {
			since = a.now()
		}
		if a.now().Sub(since) >= unusedMax {
			err := a.removeImage(ctx, image.Ref)
			if err == nil {
				continue
			}
			a.log.Warn("image not removed", "image", image.Ref, "err", err)
		}
		unused[image.Ref] = since
	}
	a.unused = unused
}
