// Package redact is the last step of every answer of the control API, and keeps the values of variables out of it.
//
// Everyone gets sealed texts as the manifest writes them. For callers who may not read an app's variables, it also
// hides that app's secrets wherever else they appear: in what processes have printed, and in records that an earlier
// version stored. It works on whole documents, so a new call or field needs no code here.
package redact

import (
	"context"
	"encoding/json"
	"reflect"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/calls"
)

// Config configures a Filter.
type Config struct {
	View func() *state.View
	// Redactor returns what hides the secrets of an app.
	Redactor func(*state.View, api.AppName) (*strings.Replacer, error)
	// MayRead reports whether the caller may read the variables of an app, and IsAdmin whether of all apps.
	MayRead func(context.Context, api.AppName) bool
	IsAdmin func(context.Context) bool
}

// Filter has the interceptors for the calls in package calls. They must run after the caller is known.
type Filter struct {
	cfg       Config
	calls     map[string]*calls.Call
	mu        sync.Mutex
	redactors map[version]func() (*strings.Replacer, error)
}

// New returns a Filter.
func New(cfg Config) *Filter {
	f := &Filter{cfg: cfg, calls: map[string]*calls.Call{}}
	for _, c := range calls.All() {
		if c.Right != calls.Anyone { // those tell nothing of apps
			f.calls[c.Path()] = c
		}
	}
	return f
}

// Unary is the interceptor for unary calls.
func (f *Filter) Unary(
	ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	reply, err := next(ctx, request)
	call, ours := f.calls[info.FullMethod]
	if !ours {
		return reply, err
	}
	a := answer{filter: f, ctx: ctx, call: call}
	a.app, _ = calls.AppOf(request.(proto.Message))
	if err != nil {
		return nil, a.failure(err)
	}
	return reply, a.redact(reply.(proto.Message))
}

// Stream is the interceptor for streams.
func (f *Filter) Stream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	call, ours := f.calls[info.FullMethod]
	if !ours {
		return next(srv, stream)
	}
	s := &filteredStream{ServerStream: stream, answer: answer{filter: f, ctx: stream.Context(), call: call}}
	if err := next(srv, s); err != nil {
		return s.answer.failure(err)
	}
	return nil
}

// filteredStream redacts what is sent. Its first request names the app, and is received before anything is sent.
type filteredStream struct {
	grpc.ServerStream
	answer answer
	first  sync.Once
}

// RecvMsg receives a message.
func (s *filteredStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if err == nil {
		s.first.Do(func() { s.answer.app, _ = calls.AppOf(m.(proto.Message)) })
	}
	return err
}

// SendMsg sends a message.
func (s *filteredStream) SendMsg(m any) error {
	if err := s.answer.redact(m.(proto.Message)); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// answer is what one call sends.
type answer struct {
	filter *Filter
	ctx    context.Context //nolint:containedctx // It lives as long as the call.
	call   *calls.Call
	app    api.AppName // that the request names; "" for none
}

// redact changes a message in place.
func (a *answer) redact(message proto.Message) (err error) {
	switch m := message.(type) {
	case *pb.Document:
		m.Json, err = a.document(m.GetJson(), a.call.Document)
	case *pb.Documents:
		for i := 0; i < len(m.GetJson()) && err == nil; i++ {
			m.Json[i], err = a.document(m.Json[i], a.call.Document)
		}
	case *pb.Frame:
		if lines, ok := m.GetKind().(*pb.Frame_Lines); ok {
			lines.Lines, err = a.document(lines.Lines, reflect.TypeFor[[]api.LogLine]())
		}
	}
	return pb.Error(err)
}

// document returns a document of a type as the caller may see it.
func (a *answer) document(doc []byte, of reflect.Type) ([]byte, error) {
	cfg := &a.filter.cfg
	trusted := cfg.IsAdmin(a.ctx) || a.app != "" && cfg.MayRead(a.ctx, a.app)
	if of == nil || trusted && !api.HasSealed(string(doc)) {
		return doc, nil
	}
	value := reflect.New(of)
	if err := json.Unmarshal(doc, value.Interface()); err != nil {
		return nil, err
	}
	w := walker{text: a.text}
	w.walk(value, []api.AppName{a.app})
	if !w.changed || w.err != nil {
		return doc, w.err
	}
	return pb.Marshal(value.Interface()), nil
}

// text returns a text about some apps as the caller may see it.
func (a *answer) text(text string, apps []api.AppName) (string, error) {
	for _, app := range apps {
		if app == "" || a.filter.cfg.MayRead(a.ctx, app) {
			continue
		}
		redactor, err := a.filter.redactor(app)
		if err != nil {
			return "", err
		}
		text = redactor.Replace(text)
	}
	return api.AsWritten(text), nil
}

// failure returns the error of a call as the caller may see it.
func (a *answer) failure(err error) error {
	s, ok := status.FromError(err)
	if !ok {
		return err
	}
	shown := s.Proto()
	if shown.Message, err = a.text(shown.GetMessage(), []api.AppName{a.app}); err != nil {
		return pb.Error(err)
	}
	return status.ErrorProto(shown)
}

// version changes when an app gets new secrets, apart from a database's new password.
type version struct {
	app     api.AppName
	release api.ReleaseID
	build   api.BuildID
	job     api.JobID
}

// keptFor is how long redactors are cached. It is short, because they contain secrets.
const keptFor = 10 * time.Second

// redactor returns that of an app. Making it decrypts the app's releases, which only the calls about that app wait for.
func (f *Filter) redactor(app api.AppName) (*strings.Replacer, error) {
	v := f.cfg.View()
	key := versionOf(v, app)
	f.mu.Lock()
	if f.redactors == nil {
		f.redactors = map[version]func() (*strings.Replacer, error){}
		time.AfterFunc(keptFor, f.forget)
	}
	get := f.redactors[key]
	if get == nil {
		get = sync.OnceValues(func() (*strings.Replacer, error) { return f.cfg.Redactor(v, app) })
		f.redactors[key] = get
	}
	f.mu.Unlock()
	return get()
}

func (f *Filter) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.redactors = nil
}

func versionOf(v *state.View, app api.AppName) version {
	newest := version{app: app}
	for r := range v.Releases(app) {
		newest.release = r.ID
		break
	}
	for b := range v.Builds(app) {
		newest.build = b.ID
		break
	}
	for j := range v.Jobs(app) {
		newest.job = j.ID
		break
	}
	return newest
}
