package control

import (
	"cmp"
	"context"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/panics"
)

// kindVolumes asks a node how much space the volumes of an app use.
const kindVolumes = "volumes"

// volumesMax limits the wait for nodes, because a user is waiting for the answer.
const volumesMax = 10 * time.Second

// ListVolumes lists the volumes of an app, with their size as their nodes measure it now. If a node does not answer,
// its volumes say so.
func (s *Server) ListVolumes(ctx context.Context, r *pb.AppRequest) ([]api.VolumeInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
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
			wg.Go(func() {
				defer panics.Recover(ctx)
				m.list, m.err = s.measure(ctx, at.node, at.dir)
			})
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
	return list, nil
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
func (s *Server) measure(ctx context.Context, node api.NodeID, dir string) ([]api.VolumeInfo, error) {
	return askNode[[]api.VolumeInfo](ctx, s.cfg.Agents, node, &pb.Open{Kind: kindVolumes, App: dir})
}

// askNode opens a stream to which a node answers with one document.
func askNode[T any](ctx context.Context, agents Agents, node api.NodeID, open *pb.Open) (answer T, err error) {
	stream, err := agents.OpenStream(ctx, node, open)
	if err != nil {
		return answer, err
	}
	for {
		f, err := stream.Recv()
		switch {
		case err != nil:
			return answer, api.Errorf(api.CodeUnavailable, "the node did not answer: %w", pb.FromError(err))
		case f.GetFailure() != nil:
			return answer, f.GetFailure().Err()
		case f.GetExit() != nil:
			return answer, nil
		case f.GetStdout() != nil:
			if answer, err = pb.Unmarshal[T](f.GetStdout()); err != nil {
				return answer, err
			}
		}
	}
}
