package agent

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"slipway/agent/exec"
	"slipway/agent/logdrains"
	"slipway/agent/logs"
	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/diskquery"
	"slipway/internal/filetree"
	"slipway/internal/history"
	"slipway/internal/isolation"
	"slipway/runtime"
)

// sessions handles the streams that servers open to the node.
type sessions struct {
	runtime  runtime.Runtime
	logs     *logs.Store
	drains   *logdrains.Drains
	history  *history.Store
	requests *history.Store // the statistics by route
	observer *processObserver
}

// NewStreams returns the handler for logs and sessions of the processes in a runtime.
func NewStreams(r runtime.Runtime, l *logs.Store) Streams {
	return &sessions{runtime: r, logs: l, drains: logdrains.New(l, "", slog.Default()), observer: newProcessObserver(r, l)}
}

// Serve handles one stream until it ends.
func (s *sessions) Serve(ctx context.Context, open *pb.Open, stream FrameStream) error {
	switch open.Kind {
	case "logs":
		return s.logs.Serve(ctx, open, stream)
	case "drains":
		return s.drains.Serve(ctx, open, stream)
	case "metrics":
		return s.serveMetrics(open, stream)
	case "attach":
		defer s.observer.attach(api.ProcessID(open.Process))()
	}
	return exec.Serve(ctx, s.runtime, open, stream)
}

// serveMetrics sends the part of the node's metrics that a query selects.
func (s *sessions) serveMetrics(open *pb.Open, stream FrameStream) error {
	store := s.storeFor(open.Query)
	if store == nil {
		return api.Errorf(api.CodeNotFound, "this node keeps no metrics")
	}
	err := store.Answer(open.Query, func(part []byte) error {
		return stream.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: part}})
	})
	if err != nil {
		return err
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
}

// streamScope ends a group of streams together. The zero value is ready to use.
type streamScope struct {
	ctx    context.Context
	cancel context.CancelFunc
}

// context returns the context of the streams that the next call of end will end.
func (s *streamScope) context(parent context.Context) context.Context {
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancel(parent)
	}
	return s.ctx
}

func (s *streamScope) end() {
	if s.ctx != nil {
		s.cancel()
		s.ctx = nil
	}
}

// open connects to the server for a stream that the server requested, and serves it.
func (a *Agent) open(ctx context.Context, agents pb.AgentsClient, o *pb.Open) {
	a.streams.Go(func() {
		stream, err := agents.Tunnel(ctx)
		if err == nil {
			err = stream.Send(&pb.Frame{Kind: &pb.Frame_Open{Open: o}})
		}
		if err != nil {
			a.log.Warn("stream not opened", "id", o.Id, "err", err)
			return
		}
		shared := &sharedStream{FrameStream: stream}
		if err := a.serve(stream.Context(), o, shared); err != nil && stream.Context().Err() == nil {
			f := pb.FailureOf(err)
			if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Failure{Failure: f}}); err != nil {
				a.log.Debug("failure not told", "id", o.Id, "err", err)
			}
		}
		stream.CloseSend()
		for { // until the server has read everything and closes its side
			if _, err := shared.Recv(); err != nil {
				return
			}
		}
	})
}

// sharedStream lets several goroutines receive, one at a time: the reader of a session may still be waiting when the
// session has ended.
type sharedStream struct {
	FrameStream
	mu sync.Mutex
}

// Recv returns the next frame.
func (s *sharedStream) Recv() (*pb.Frame, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.FrameStream.Recv()
}

// measureMax is the time limit for one node to measure the volumes of an app.
const measureMax = 8 * time.Second

// kindVolumes is the kind of stream that asks for the volumes of an app.
const kindVolumes = "volumes"

// serve handles one stream until it ends.
func (a *Agent) serve(ctx context.Context, open *pb.Open, stream FrameStream) error {
	if open.Kind == filetree.StreamKind {
		return a.files.Serve(ctx, open, stream)
	}
	if open.Kind == isolation.StreamKind {
		return a.serveCalls(ctx, open, stream)
	}
	if open.Kind == isolation.SurveyKind {
		return a.serveSurvey(ctx, stream)
	}
	if open.Kind == diskquery.StreamKind {
		return a.serveDisks(ctx, open, stream)
	}
	if open.Kind != kindVolumes {
		return a.cfg.Streams.Serve(ctx, open, stream)
	}
	ctx, cancel := context.WithTimeout(ctx, measureMax)
	defer cancel()
	list, err := a.engine.Volumes(ctx, open.App)
	if err != nil {
		return err
	}
	return answer(stream, pb.Marshal(list))
}

// answer sends one document, and ends the stream.
func answer(stream FrameStream, doc []byte) error {
	if err := stream.Send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: doc}}); err != nil {
		return err
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}})
}
