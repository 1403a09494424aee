package dispatch

import (
	"context"
	"fmt"
	"hash/fnv"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// drainsText returns the log drains as text, to compare them.
func drainsText(v *state.View) string {
	var b strings.Builder
	for r := range v.Drains() {
		fmt.Fprintln(&b, r.Name, r.Version)
	}
	return b.String()
}

// withLogs returns the active releases that say what happens to the logs of their apps.
func withLogs(v *state.View) (list []*api.Release) {
	for a := range v.Apps() {
		if r, ok := v.Release(v.TargetRelease(a)); ok && (r.Logs != nil || len(r.Drains) > 0) {
			list = append(list, r)
		}
	}
	return list
}

// releasesText returns the same as text, to compare it.
func releasesText(v *state.View) string {
	var b strings.Builder
	for _, r := range withLogs(v) {
		fmt.Fprintln(&b, r.App, r.ID)
	}
	return b.String()
}

// ofRelease returns how long the logs of an app are kept, and the log drains in its manifest.
func (s *Server) ofRelease(r *api.Release) (list [][]byte) {
	if r.Logs != nil {
		list = append(list, pb.Marshal(api.DrainAssignment{App: r.App, Keep: r.Logs}))
	}
	if len(r.Drains) == 0 {
		return list
	}
	secrets, err := s.cfg.Secrets.Release(r)
	if err != nil {
		s.cfg.Log.Error("log drains of app left out", "app", r.App, "err", err)
		return list
	}
	for _, d := range r.Drains {
		target := secrets.Drains[d.Resource]
		version := fnv.New64a()
		version.Write(pb.Marshal(target))
		list = append(list, pb.Marshal(api.DrainAssignment{
			Name: d.Drain(r.App).Name, App: r.App, Created: d.Created, Version: version.Sum64(), Target: target,
		}))
	}
	return list
}

// RackDrains passes on the log drains that also get the logs of servers, and again whenever they change, until next
// fails. It runs on each server.
func (s *Server) RackDrains(
	ctx context.Context, next func(ctx context.Context, after uint64) (*state.View, error), set func(*pb.Drains),
) error {
	if set == nil {
		return nil
	}
	before := "none yet"
	for v := s.cfg.Store.View(); ; {
		text := drainsText(v)
		if text != before {
			list := &pb.Drains{}
			for r := range v.Drains() {
				if r.Rack {
					list.Drain = append(list.Drain, s.ofDrain(r)...)
				}
			}
			set(list)
		}
		before = text
		var err error
		if v, err = next(ctx, v.Index()); err != nil {
			return err
		}
	}
}

// ofDrain returns a log drain with the passwords that it needs.
func (s *Server) ofDrain(r *state.LogDrain) [][]byte {
	target, err := s.cfg.Secrets.Drain(r)
	if err != nil {
		s.cfg.Log.Error("log drain left out", "drain", r.Name, "err", err)
		return nil
	}
	return [][]byte{pb.Marshal(api.DrainAssignment{
		Name: r.Name, App: r.App, Created: r.Created, Version: r.Version, Target: target, Rack: r.Rack,
	})}
}

// drains returns the message with all log drains, and the passwords that they need.
func (s *Server) drains(v *state.View) *pb.ServerMessage {
	list := &pb.Drains{}
	for _, r := range withLogs(v) {
		list.Drain = append(list.Drain, s.ofRelease(r)...)
	}
	for r := range v.Drains() {
		list.Drain = append(list.Drain, s.ofDrain(r)...)
	}
	return &pb.ServerMessage{Kind: &pb.ServerMessage_Drains{Drains: list}}
}
