package panics

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"slipway/api"
)

func explode() error { panic("a secret") }

func TestAPanicFailsItsWork(t *testing.T) {
	for name, work := range map[string]func(context.Context) error{
		"direct": func(context.Context) error { return explode() },
		"caught": func(ctx context.Context) error { return Catch(ctx, explode) },
		"goroutine": func(ctx context.Context) error {
			Go(ctx, func() { _ = explode() })
			<-ctx.Done()
			return nil // Run must not believe this
		},
	} {
		var log strings.Builder
		recorder := NewRecorder(slog.New(slog.NewTextHandler(&log, nil)))
		for range 3 {
			err := Run(WithRecorder(t.Context(), recorder), "the work", work)
			if api.CodeOf(err) != api.CodeInternal || !errors.Is(err, ErrRecovered) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: %v", name, err)
			}
		}
		if got := recorder.Summary(); got.Count != 3 || got.What != "the work" {
			t.Errorf("%s: %+v", name, got)
		}
		if strings.Count(log.String(), "panics.explode") != 1 {
			t.Errorf("%s: want the stack once:\n%s", name, &log)
		}
	}
}

func TestAPanicThatWouldGoUnnoticedContinues(t *testing.T) {
	for name, work := range map[string]func(){
		"no recorder": func() { _ = Catch(t.Context(), explode) },
		"no work to fail": func() {
			defer Recover(WithRecorder(t.Context(), NewRecorder(slog.Default())))
			_ = explode()
		},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("the panic was swallowed")
				}
			}()
			work()
		})
	}
}
