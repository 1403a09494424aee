package dnsrecords

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"slipway/server/steps/edge"
)

// program is the provider that runs a program of the operator.
type program struct{ path, name string }

func (p program) run(ctx context.Context, verb string, args ...string) (string, error) {
	var out, wrong bytes.Buffer
	cmd := exec.CommandContext(ctx, p.path, append([]string{verb, p.name}, args...)...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &wrong, time.Second
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %w: %.300s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(wrong.Bytes()))
	}
	return out.String(), nil
}

// List implements Set.
func (p program) List(ctx context.Context) ([]edge.Record, error) {
	out, err := p.run(ctx, "list")
	l := listing{err: err}
	for line := range strings.Lines(out) {
		var kind, value string
		var ttl int64
		if _, err := fmt.Sscan(line, &kind, &value, &ttl); err != nil && strings.TrimSpace(line) != "" {
			return nil, fmt.Errorf("%s list printed %.80q; it must print lines such as: A 192.0.2.7 60", p.path, line)
		}
		l.add(kind, value, ttl)
	}
	return l.records, l.err
}

// Put implements Set.
func (p program) Put(ctx context.Context, r edge.Record) error {
	_, err := p.run(ctx, "add", typeOf(r.Addr), r.Addr.String(), strconv.FormatInt(seconds(r), 10))
	return err
}

// Remove implements Set.
func (p program) Remove(ctx context.Context, r edge.Record) error {
	_, err := p.run(ctx, "remove", typeOf(r.Addr), r.Addr.String())
	return err
}
