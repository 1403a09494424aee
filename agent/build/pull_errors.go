package build

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	goruntime "runtime"
	"syscall"

	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"slipway/api"
)

var (
	// errWrongContent means that a registry has sent something other than what its manifest describes.
	errWrongContent = errors.New("wrong content")
	errDownloadCut  = errors.New("the download was interrupted")
	errSilent       = errors.New("the registry sent nothing")
)

// registryError is an error that a registry outside the rack has caused.
type registryError struct {
	server string
	team   api.TeamName // of the build
	err    error
}

// Error implements error. It cuts long answers, such as the error page of a proxy.
func (e *registryError) Error() string { return fmt.Sprintf("%.600s", e.err) }

// Unwrap returns the cause.
func (e *registryError) Unwrap() error { return e.err }

func isRegistryError(err error) bool {
	_, ok := errors.AsType[*registryError](err)
	return ok
}

// isOutage reports whether a foreign registry could not answer. A refusal or a broken image is not an outage.
func isOutage(err error) bool {
	return isRegistryError(err) && explainPull("", err).Code == api.CodeUnavailable
}

// isTransient reports whether a request is worth repeating within seconds.
func isTransient(err error) bool {
	for _, cause := range []error{errDownloadCut, errSilent, io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET} {
		if errors.Is(err, cause) {
			return true
		}
	}
	status := statusOf(err)
	return status == http.StatusTooManyRequests || status == http.StatusRequestTimeout ||
		status >= http.StatusInternalServerError
}

// statusOf returns the HTTP status of a registry's error, or 0.
func statusOf(err error) int {
	if answer, ok := errors.AsType[*transport.Error](err); ok {
		return answer.StatusCode
	}
	return 0
}

// mirrorError turns the error of a pull into one that a user can act on. what names the image.
func mirrorError(ctx context.Context, what string, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%s: cancelled: %w", what, context.Cause(ctx))
	}
	return explainPull(what, err)
}

func explainPull(what string, err error) *api.Error {
	explained, isExplained := errors.AsType[*api.Error](err)
	foreign, isForeign := errors.AsType[*registryError](err)
	_, tooLarge := errors.AsType[*http.MaxBytesError](err)
	switch {
	case isServerLost(err):
	case isExplained:
		return api.Errorf(explained.Code, "%s: %w", what, err)
	case errors.Is(err, errNotInRack):
		return api.Errorf(api.CodeInvalid, "%s %w", what, err)
	case errors.Is(err, remote.ErrSchema1):
		return api.Errorf(api.CodeInvalid, "%s cannot run on linux/%s: %w", what, goruntime.GOARCH, err)
	case tooLarge:
		return api.Errorf(api.CodeInvalid, "%s is broken: its manifest, or another answer of its registry, is larger "+
			"than the limit of %s", what, api.Bytes(documentMax))
	case errors.Is(err, errWrongContent):
		return api.Errorf(api.CodeInvalid, "%s is broken: its registry does not deliver what it promises: %w", what, err)
	case isForeign:
		return foreign.explain(what)
	case errors.Is(err, syscall.ENOSPC):
		return api.Errorf(api.CodeExhausted, "%s: %s: %w", what, diskFull, err)
	case statusOf(err) == http.StatusBadRequest:
		return api.Errorf(api.CodeInvalid, "%s is broken: the rack's registry refuses it: %w", what, err)
	case statusOf(err) == http.StatusInsufficientStorage:
		return api.Errorf(api.CodeExhausted, "%s: %w", what, err)
	}
	return api.Errorf(api.CodeUnavailable, "%s could not be copied; run the build again: %w", what, err)
}

// explain quotes the registry's answer, and adds the next step.
func (e *registryError) explain(what string) *api.Error {
	switch status := statusOf(e); status {
	case http.StatusNotFound, http.StatusUnauthorized, http.StatusForbidden:
		return api.Errorf(api.CodeInvalid, "%s does not exist, or needs a login: %w; check its name and tag, or %s",
			what, e, giveLogin(e.server, e.team))
	case http.StatusTooManyRequests:
		return api.Errorf(api.CodeUnavailable, "%s: the rate limit of %s is reached (429): %w; try again later, set "+
			"registry_mirrors in the rack file, or log in: %s", what, e.server, e, addLoginCommand(e.server, "USER", e.team))
	case 0:
		return api.Errorf(api.CodeUnavailable, "%s: %s cannot be reached: %w; check the image's name and the node's "+
			"network, and try again", what, e.server, e)
	default:
		return api.Errorf(api.CodeUnavailable, "%s: %s answers with status %d: %w; try again later",
			what, e.server, status, e)
	}
}
