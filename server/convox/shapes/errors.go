package shapes

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slipway/api"
)

// StatusError is an error with its own HTTP status.
type StatusError struct {
	Status  int
	Message string
}

// Error returns the message.
func (r *StatusError) Error() string { return r.Message }

// NotImplemented returns the error for a feature that the rack does not have, with status 501.
func NotImplemented(format string, args ...any) error {
	return &StatusError{http.StatusNotImplemented, fmt.Sprintf(format, args...)}
}

// StatusOf returns the HTTP status for an error.
func StatusOf(err error) int {
	if r, ok := errors.AsType[*StatusError](err); ok {
		return r.Status
	}
	if unknownCaller(err) {
		return http.StatusUnauthorized
	}
	switch api.CodeOf(err) {
	case api.CodeInvalid:
		return http.StatusBadRequest
	case api.CodeNotFound:
		return http.StatusNotFound
	case api.CodeConflict:
		return http.StatusConflict
	case api.CodeUnavailable, api.CodeNotLeader:
		return http.StatusServiceUnavailable
	case api.CodeDenied:
		return http.StatusForbidden
	case api.CodeExhausted:
		return http.StatusRequestEntityTooLarge
	}
	return http.StatusInternalServerError
}

// FromRack reports whether an error comes from a call to the rack, and not from this API.
func FromRack(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Err == nil {
		return false
	}
	_, ok = status.FromError(e.Err)
	return ok
}

// unknownCaller reports whether a call failed because the caller could not be authenticated.
func unknownCaller(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Err != nil && status.Code(e.Err) == codes.Unauthenticated
}

// UserMessage returns the message for the caller. Errors that are not meant for users become a general message with the
// ID of the request.
func UserMessage(err error, id string) string {
	if _, ok := errors.AsType[*StatusError](err); ok {
		return err.Error()
	}
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code == api.CodeInternal {
		return fmt.Sprintf("internal error; the log of the server has more about request %s", id)
	}
	text := err.Error()
	// The CLI of Convox looks for these words to find out that an app was deleted.
	if rest, isApp := strings.CutPrefix(text, "app "); isApp && e.Code == api.CodeNotFound &&
		strings.Contains(rest, " not found") {
		return "no such app: " + strings.Replace(rest, " not found", "", 1)
	}
	// It looks for these words to find out that a resource was deleted.
	if rest, isResource := strings.CutPrefix(text, "resource "); isResource && e.Code == api.CodeNotFound &&
		strings.Contains(rest, " not found") {
		return "no such resource: " + strings.Replace(rest, " not found", "", 1)
	}
	return text
}
