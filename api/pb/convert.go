package pb

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slipway/api"
)

// Marshal encodes an object of package api as JSON. It panics on a type that has no JSON form, which is a bug in the
// type.
func Marshal(noun any) []byte {
	b, err := json.Marshal(noun)
	if err != nil {
		panic(fmt.Sprintf("marshal %T: %v", noun, err))
	}
	return b
}

// Unmarshal decodes a JSON document. It ignores unknown fields, which a newer peer may send.
func Unmarshal[T any](doc []byte) (T, error) {
	var v T
	if err := json.Unmarshal(doc, &v); err != nil {
		return v, api.Errorf(api.CodeInvalid, "decode %T: %w", v, err)
	}
	return v, nil
}

// Doc encodes one object.
func Doc(noun any) *Document { return &Document{Json: Marshal(noun)} }

// Docs encodes a list of objects.
func Docs[T any](nouns []T) *Documents {
	d := &Documents{Json: make([][]byte, len(nouns))}
	for i := range nouns {
		d.Json[i] = Marshal(nouns[i])
	}
	return d
}

// List decodes a list of objects.
func List[T any](d *Documents) ([]T, error) {
	out := make([]T, 0, len(d.GetJson()))
	for _, b := range d.GetJson() {
		v, err := Unmarshal[T](b)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

var toGRPC = map[api.Code]codes.Code{
	api.CodeInvalid:     codes.InvalidArgument,
	api.CodeNotFound:    codes.NotFound,
	api.CodeConflict:    codes.FailedPrecondition,
	api.CodeUnavailable: codes.Unavailable,
	api.CodeNotLeader:   codes.Aborted,
	api.CodeDenied:      codes.PermissionDenied,
	api.CodeExhausted:   codes.ResourceExhausted,
	api.CodeInternal:    codes.Internal,
}

// Error returns the gRPC status for an error; nil stays nil. The status of an api.Error has its code and message.
// Other errors keep the gRPC status that they contain. Without one, the code is Canceled or DeadlineExceeded for an
// error of a context, and Unknown for all others.
func Error(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return withReason(status.New(toGRPC[e.Code], err.Error()), err).Err()
	}
	if s, ok := status.FromError(err); ok {
		return s.Err()
	}
	return status.FromContextError(err).Err()
}

// withReason adds the reason of an error to its status.
func withReason(s *status.Status, err error) *status.Status {
	if api.ReasonOf(err) == "" {
		return s
	}
	f := FailureOf(err)
	detailed, failed := s.WithDetails(&Failure{Reason: f.Reason, Object: f.Object})
	if failed != nil {
		return s
	}
	return detailed
}

// FailureOf returns an error as a stream reports it.
func FailureOf(err error) *Failure {
	return &Failure{
		Code: string(api.CodeOf(err)), Message: err.Error(), Reason: string(api.ReasonOf(err)),
		Object: strings.ToValidUTF8(api.ObjectOf(err), "?"),
	}
}

// Err returns the error that a stream has reported.
func (f *Failure) Err() *api.Error {
	return &api.Error{
		Code: api.Code(f.GetCode()), Message: f.GetMessage(), Reason: api.Reason(f.GetReason()), Object: f.GetObject(),
	}
}

// oldEncoding is the end of gRPC's error for a message that it cannot send because of invalid UTF-8. The error does
// not say which text it is.
const oldEncoding = "contains invalid UTF-8"

// FromError converts a gRPC status back to an api.Error; nil stays nil.
func FromError(err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*api.Error](err); ok {
		return err
	}
	s, ok := status.FromError(err)
	if !ok {
		return err
	}
	if s.Code() == codes.Internal && strings.HasSuffix(s.Message(), oldEncoding) {
		return api.Errorf(api.CodeInvalid, "a text of the request has a letter in an old encoding; save or type it as UTF-8")
	}
	code := api.CodeInternal
	for c, g := range toGRPC {
		if g == s.Code() {
			code = c
		}
	}
	if s.Code() == codes.Unauthenticated {
		code = api.CodeDenied
	}
	e := &api.Error{Code: code, Message: s.Message(), Err: err}
	for _, detail := range s.Details() {
		if f, ok := detail.(*Failure); ok {
			e.Reason, e.Object = api.Reason(f.GetReason()), f.GetObject()
		}
	}
	return e
}

// LeaderKey is the trailer in which a server that is not the leader sends the leader's address.
const LeaderKey = "slipway-leader"
