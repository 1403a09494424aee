package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/felixge/httpsnoop"
	"google.golang.org/grpc"

	"slipway/api/pb"
	"slipway/server/httpapi"
	"slipway/server/panics"
	"slipway/server/troubles"
)

// recoverCalls returns the interceptors that turn a panic into the status Internal, which clients do not retry at
// another server. They must come first, so that they also cover the other interceptors.
func recoverCalls(recorder *panics.Recorder) []grpc.ServerOption {
	run := func(ctx context.Context, method string, call func(context.Context) error) error {
		return pb.Error(panics.Run(panics.WithRecorder(ctx, recorder), "the call "+path.Base(method), call))
	}
	unary := func(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		var reply any
		err := run(ctx, info.FullMethod, func(ctx context.Context) (err error) {
			reply, err = next(ctx, request)
			return err
		})
		return reply, err
	}
	stream := func(srv any, in grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
		return run(in.Context(), info.FullMethod, func(ctx context.Context) error {
			return next(srv, streamWithContext{in, ctx})
		})
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(unary), grpc.ChainStreamInterceptor(stream)}
}

type streamWithContext struct {
	grpc.ServerStream
	ctx context.Context //nolint:containedctx // grpc.ServerStream hands its context out.
}

// Context implements grpc.ServerStream.
func (s streamWithContext) Context() context.Context { return s.ctx }

// recoverRequests answers with status 500 if next panics. If the response has begun, it breaks the connection instead,
// so that the client does not take a partial response for a complete one.
func recoverRequests(recorder *panics.Recorder, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var begun atomic.Bool
		top, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/") // the rest may be private
		what := fmt.Sprintf("an HTTP request to %.30q", "/"+top)
		err := panics.Run(panics.WithRecorder(r.Context(), recorder), what, func(ctx context.Context) error {
			next.ServeHTTP(noteWrites(w, &begun), r.WithContext(ctx))
			return nil
		})
		if err == nil {
			return
		}
		if begun.Load() {
			panic(http.ErrAbortHandler)
		}
		clear(w.Header())
		if strings.HasPrefix(r.URL.Path, httpapi.Path) {
			httpapi.Refuse(w, err)
			return
		}
		http.Error(w, err.Error(), http.StatusInternalServerError)
	})
}

// noteWrites returns a writer with the same optional interfaces as w, which sets begun when the response begins.
func noteWrites(w http.ResponseWriter, begun *atomic.Bool) http.ResponseWriter {
	return httpsnoop.Wrap(w, httpsnoop.Hooks{
		WriteHeader: func(next httpsnoop.WriteHeaderFunc) httpsnoop.WriteHeaderFunc {
			return func(status int) {
				begun.Store(true)
				next(status)
			}
		},
		Write: func(next httpsnoop.WriteFunc) httpsnoop.WriteFunc {
			return func(p []byte) (int, error) {
				begun.Store(true)
				return next(p)
			}
		},
		ReadFrom: func(next httpsnoop.ReadFromFunc) httpsnoop.ReadFromFunc {
			return func(from io.Reader) (int64, error) {
				begun.Store(true)
				return next(from)
			}
		},
		Flush: func(next httpsnoop.FlushFunc) httpsnoop.FlushFunc {
			return func() {
				begun.Store(true)
				next()
			}
		},
	})
}

// lastPanic returns the Unix time of this server's newest panic, or 0 if it has had none.
func (s *Server) lastPanic() int64 { return max(0, s.panics.Summary().Last.Unix()) }

// knownPanics returns the panics of each server, by ID. Gossip has little room, so other servers only send a time.
func (s *Server) knownPanics() map[string]troubles.Panics {
	s.seenMu.Lock()
	defer s.seenMu.Unlock()
	all := map[string]troubles.Panics{}
	for id, other := range s.seen {
		if other.panicked != 0 {
			all[id] = troubles.Panics{Last: time.Unix(other.panicked, 0)}
		}
	}
	all[s.identity.Name().ID] = troubles.Panics(s.panics.Summary())
	return all
}
