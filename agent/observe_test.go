package agent

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"slipway/agent/logs"
	"slipway/e2e/virtual"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// TestTheEvidenceHasTheLastWords: the evidence about the end of a process contains its last lines, even if they were
// written in pieces or without a newline. The agent does not wait longer than necessary for them.
func TestTheEvidenceHasTheLastWords(t *testing.T) {
	for name, c := range map[string]struct {
		write func(out, errs io.Writer)
		want  []string
	}{
		"without a newline": {func(_, errs io.Writer) { fmt.Fprint(errs, "exec /start.sh: no such file") }, []string{"exec /start.sh: no such file"}},
		"above a long stack trace": {func(_, errs io.Writer) {
			fmt.Fprintln(errs, "starting\nError: no table")
			for range 100 {
				fmt.Fprintln(errs, "  at f")
			}
		}, slices.Concat([]string{"Error: no table"}, slices.Repeat([]string{"  at f"}, 13),
			[]string{"[82 lines omitted]"}, slices.Repeat([]string{"  at f"}, 5))},
		"in pieces": {func(_, errs io.Writer) {
			fmt.Fprint(errs, "FATAL: ")
			fmt.Fprint(errs, "no database\n")
		}, []string{"FATAL: no database"}},
		"in slow pieces, with others between": {func(out, errs io.Writer) {
			fmt.Fprint(errs, "FATAL: ")
			time.Sleep(3 * time.Second) // virtual time
			fmt.Fprint(out, "bye\n")
			fmt.Fprint(errs, "no database")
		}, []string{"FATAL: no database", "bye"}},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				engine := fake.New()
				defer engine.Close()
				engine.AddImage(ref, fake.Image{Info: runtime.ImageInfo{Cmd: []string{"/app"}}, Program: func(_ context.Context, p *fake.Process) int {
					c.write(p.Stdout, p.Stderr)
					return 3
				}})
				store, err := logs.Open(t.TempDir())
				if err != nil {
					t.Fatal(err)
				}
				defer store.Close()
				dir, err := store.Dir("pone", "shop", "web", "")
				if err != nil {
					t.Fatal(err)
				}
				if _, err := engine.Pull(t.Context(), ref, nil); err != nil {
					t.Fatal(err)
				}
				exits, err := engine.Events(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if err := engine.Create(t.Context(), runtime.Spec{ID: "pone", Image: ref, Log: runtime.Log{Dir: dir}}); err != nil {
					t.Fatal(err)
				}
				start(engine, "pone")
				<-exits
				ended := time.Now()
				a := web()
				a.Process = "pone"
				if got := newProcessObserver(engine, store).Evidence(t.Context(), a, true).Lines; !slices.Equal(got, c.want) {
					t.Errorf("the evidence is %q, want %q", got, c.want)
				}
				if took := time.Since(ended); took > 50*time.Millisecond {
					t.Errorf("it took %s, for nothing more could come", took)
				}
			})
		})
	}
}
