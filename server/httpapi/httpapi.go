// Package httpapi serves the control API as POST /v1/CALL, with JSON. It passes each call to the gRPC server of its own
// process, with the token of the caller. So rights, limits, the way to the leader and the audit log are the same.
package httpapi

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/calls"
)

// Path begins the address of each call.
const Path = "/v1/"

const (
	// bodyMax limits a request in JSON, as gRPC limits a message. Of somebody without a valid token, the server reads
	// only strangerMax.
	bodyMax, strangerMax = 32 << 20, 64 << 10
	// bodyTime is how long a client may take for that.
	bodyTime = time.Minute
	keyMax   = 255
)

// description is in OpenAPI. TestDescription makes it from the table of calls, and from the comments in the source.
//
//go:embed openapi.json
var description []byte

// API is the handler of Path.
type API struct {
	conn  grpc.ClientConnInterface
	calls map[string]*calls.Call
}

// New returns the handler for a connection to the control API.
func New(conn grpc.ClientConnInterface) *API {
	a := &API{conn: conn, calls: map[string]*calls.Call{}}
	for _, c := range calls.All() {
		a.calls[c.Name] = c
	}
	return a
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	name := strings.TrimPrefix(r.URL.Path, Path)
	switch c := a.calls[name]; {
	case name == "openapi.json" && (r.Method == http.MethodGet || r.Method == http.MethodHead):
		_, _ = w.Write(description) // fails only if the client has left
	case c == nil:
		Refuse(w, api.NotFoundSee("call", name, slices.Sorted(maps.Keys(a.calls)), "GET /v1/openapi.json"))
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		Refuse(w, withStatus{http.StatusMethodNotAllowed, api.Errorf(api.CodeInvalid, "send %s with POST", name)})
	default:
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		x := &exchange{API: a, Call: c, w: w, r: r}
		if err := x.serve(ctx); err != nil {
			x.fail(err)
		}
	}
}

// exchange is one request with its answer.
type exchange struct {
	*API
	*calls.Call
	w       http.ResponseWriter
	r       *http.Request
	options options
	// begun means that the status has been sent.
	begun bool
}

func (x *exchange) serve(ctx context.Context) error {
	ctx, err := withCaller(ctx, x.r.Header)
	if err != nil {
		return err
	}
	query, err := url.ParseQuery(x.r.URL.RawQuery)
	if err != nil {
		return api.Errorf(api.CodeInvalid, "the query string is not valid: %w; URL-encode its values", err)
	}
	method := x.Method()
	if isUpload(method) {
		return x.upload(ctx, query)
	}
	if x.options, err = parseOptions(x.Call, query); err != nil {
		return err
	}
	request, err := x.readRequest(ctx)
	if err != nil {
		return err
	}
	if method.IsStreamingServer() {
		return x.stream(ctx, request)
	}
	return x.unary(ctx, request)
}

func (x *exchange) unary(ctx context.Context, request proto.Message) error {
	answer := newMessage(x.Answer)
	if err := x.conn.Invoke(ctx, x.Path(), request, answer); err != nil {
		return err
	}
	if list, ok := answer.(*pb.Documents); ok && x.options.limit > 0 {
		if err := x.keepPage(list); err != nil {
			return err
		}
	}
	if warning := warningFor(request); warning != "" {
		x.w.Header().Set(warningHeader, warning)
	}
	x.write(encodeAnswer(answer))
	return nil
}

func isUpload(m protoreflect.MethodDescriptor) bool {
	return m.IsStreamingClient() && !m.IsStreamingServer()
}

func newMessage(t reflect.Type) proto.Message { return reflect.New(t).Interface().(proto.Message) }

// write sends a value of JSON as one line.
func (x *exchange) write(value any) {
	x.begun = true
	_, _ = x.w.Write(append(pb.Marshal(value), '\n')) // if the client has left, the context ends
}

// withCaller passes on the token and the reason of a request. Cookies count for nothing, so no page of others can make
// a browser call the API.
func withCaller(ctx context.Context, h http.Header) (context.Context, error) {
	reason := h.Get("Slipway-Reason")
	if err := api.CheckReason(reason); err != nil {
		return nil, err
	}
	scheme, token, _ := strings.Cut(h.Get("Authorization"), " ")
	token = strings.TrimSpace(token)
	if strings.EqualFold(scheme, "Bearer") && !strings.ContainsFunc(token,
		func(r rune) bool { return r <= ' ' || r > '~' }) {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	}
	if consent := h.Get("Slipway-Consent"); consent != "" {
		ctx = pb.WithConsent(ctx, api.Consent(consent))
	}
	ctx = metadata.AppendToOutgoingContext(ctx, pb.LevelKey, api.CurrentLevel.String()) // the caller is no old CLI
	return pb.WithReason(ctx, reason), nil
}

// readRequest returns the message that the body of the request stands for.
func (x *exchange) readRequest(ctx context.Context) (proto.Message, error) {
	body, err := x.readBody(ctx)
	if err != nil {
		return nil, err
	}
	request := newMessage(x.Request)
	fields := request
	if f, ok := request.(*pb.Frame); ok {
		open := &pb.Open{}
		fields, f.Kind = open, &pb.Frame_Open{Open: open}
	}
	if restore, ok := request.(*pb.BeginRestoreRequest); ok {
		restore.Save = true // unless the body says otherwise
	}
	if err := decodeRequest(body, fields.ProtoReflect()); err != nil {
		return nil, err
	}
	return request, x.identify(fields)
}

func (x *exchange) readBody(ctx context.Context) ([]byte, error) {
	tooLarge := withStatus{http.StatusRequestEntityTooLarge,
		api.Errorf(api.CodeExhausted, "the request is larger than %s, the limit", api.Bytes(bodyMax))}
	if x.r.ContentLength > bodyMax {
		return nil, tooLarge
	}
	connection := http.NewResponseController(x.w)
	_ = connection.SetReadDeadline(time.Now().Add(bodyTime)) // fails only in tests
	body, err := io.ReadAll(io.LimitReader(x.r.Body, strangerMax+1))
	if err == nil && len(body) > strangerMax {
		if err := x.conn.Invoke(ctx, calls.GetCaller.Call.Path(), &pb.GetCallerRequest{}, &pb.Document{}); err != nil {
			return nil, err
		}
		var rest []byte
		rest, err = io.ReadAll(io.LimitReader(x.r.Body, bodyMax-strangerMax))
		body = append(body, rest...)
	}
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "read the request: %w", err)
	}
	if len(body) > bodyMax {
		return nil, tooLarge
	}
	_ = connection.SetReadDeadline(time.Time{}) // a stream may last
	return body, nil
}

// identify gives a request its ID, if it has a field for one. The ID depends on the request too, so that another change
// with a key that was used before is not dropped as a repeat.
func (x *exchange) identify(request proto.Message) error {
	m, key := request.ProtoReflect(), x.r.Header.Get("Idempotency-Key")
	if len(key) > keyMax {
		return api.Errorf(api.CodeInvalid, "the Idempotency-Key is longer than %d bytes, the limit", keyMax)
	}
	field := m.Descriptor().Fields().ByName(requestID)
	if field == nil || key == "" && x.Call == calls.Session.Call { // servers never retry a session
		return nil
	}
	if key == "" {
		key = rand.Text()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q %s", x.Name, key, pb.Marshal(encode(m))))
	m.Set(field, protoreflect.ValueOfString(fmt.Sprintf("%.16x", sum)))
	return nil
}
