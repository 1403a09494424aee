package processes

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control/core"
)

// kindVolumes asks a node how much space the volumes of an app use.
const kindVolumes = "volumes"

// volumesMax limits the wait for nodes, because a user is waiting for the answer.
const volumesMax = 10 * time.Second

// ListVolumes lists the volumes of an app, with their size as their nodes measure it now. If a node does not answer,
// its volumes say so.
func (s Processes) ListVolumes(ctx context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	v, a, err := s.ReadApp(ctx, r.GetApp())
	if err != nil {
		return nil, pb.Error(err)
	}
	ctx, cancel := context.WithTimeout(ctx, volumesMax)
	defer cancel()
	records := v.Volumes(a.Name)
	type place struct {
		node api.NodeID
		dir  string
	}
	measured := map[place]*measure{}
	var wg sync.WaitGroup
	for _, r := range records {
		if at := (place{r.Current.Node, r.Current.Directory}); at.node != "" && measured[at] == nil {
			m := &measure{}
			measured[at] = m
			wg.Go(func() { m.list, m.err = s.measure(ctx, at.node, at.dir) })
		}
	}
	wg.Wait()
	list := []api.VolumeInfo{}
	for _, r := range records {
		for _, name := range r.Current.Used {
			info := measured[place{r.Current.Node, r.Current.Directory}].of(r.Service, name)
			info.App, info.Node = a.Name, v.NodeName(r.Current.Node)
			if loss := v.LossOf(r); loss != nil && info.Size == 0 {
				info.Problem = cmp.Or(info.Problem, loss.Cause)
			}
			list = append(list, info)
		}
	}
	return core.Docs(list, nil)
}

// measure is the answer of a node.
type measure struct {
	list []api.VolumeInfo
	err  error
}

func (m *measure) of(service api.ServiceName, name string) api.VolumeInfo {
	for _, v := range m.list {
		if v.Service == service && v.Name == name {
			return v
		}
	}
	info := api.VolumeInfo{Service: service, Name: name}
	if m.err != nil {
		info.Problem = m.err.Error()
	}
	return info
}

// measure asks a node for the volumes in a directory.
func (s Processes) measure(ctx context.Context, node api.NodeID, dir string) (list []api.VolumeInfo, err error) {
	stream, err := s.Cfg.Agents.OpenStream(ctx, node, &pb.Open{Kind: kindVolumes, App: dir})
	if err != nil {
		return nil, err
	}
	for {
		f, err := stream.Recv()
		switch {
		case err != nil:
			return nil, api.Errorf(api.CodeUnavailable, "the node did not answer: %w", pb.FromError(err))
		case f.GetFailure() != nil:
			return nil, &api.Error{Code: api.Code(f.GetFailure().GetCode()), Message: f.GetFailure().GetMessage()}
		case f.GetExit() != nil:
			return list, nil
		case f.GetStdout() != nil:
			if list, err = pb.Unmarshal[[]api.VolumeInfo](f.GetStdout()); err != nil {
				return nil, err
			}
		}
	}
}

// ListDeleted lists the deleted apps that can be restored.
func (s Processes) ListDeleted(ctx context.Context, _ *pb.ListAppsRequest) (*pb.Documents, error) {
	v, err := s.Read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	list := []api.DeletedApp{}
	for d := range v.DeletedApps() {
		if s.Reaches(ctx, v, &d.App) {
			list = append(list,
				api.DeletedApp{ID: d.ID, Name: d.App.Name, Deleted: d.Deleted, Until: d.Deleted.Add(api.KeptDeleted)})
		}
	}
	return core.Docs(list, nil)
}

// UndeleteApp restores a deleted app with its volumes, and deploys the release that was active.
func (s Processes) UndeleteApp(ctx context.Context, r *pb.AppRequest) (*pb.Document, error) {
	req := s.Request(ctx, r.GetRequestId())
	ref, err := s.ownDeleted(ctx, r.GetApp())
	if err == nil {
		_, err = s.Propose(ctx, req, "undelete", state.UndeleteApp{App: ref, Deployment: req.Ids.Deployment()})
	} else {
		err = s.Repeated(req, "undelete", err)
	}
	if err != nil {
		return nil, pb.Error(err)
	}
	name, _, _ := strings.Cut(r.GetApp(), ".") // an ID begins with the name and a dot
	return s.GetApp(ctx, &pb.AppRequest{App: name})
}
