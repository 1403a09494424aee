package main

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"slipway/e2e/virtual"
)

func TestOnlyAFullDiskIsWaitedOut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		full := &fs.PathError{Err: syscall.ENOSPC}
		for _, want := range []error{nil, fs.ErrPermission} {
			results := []error{full, full, want}
			got := whenSpaceAllows(t.Context(), func() (err error) {
				err, results = results[0], results[1:]
				return err
			})
			if !errors.Is(got, want) || len(results) > 0 {
				t.Errorf("got %v with %d writes left, want %v", got, len(results), want)
			}
		}
	})
}
