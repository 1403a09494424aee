package router

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"time"

	"slipway/api"
	"slipway/internal/durable"
)

// load returns the table that the router stored last. If it cannot be read, the router starts without routes and waits
// for the agent.
func (r *Router) load() api.RouteTable {
	var t api.RouteTable
	if r.cfg.StateFile == "" {
		return t
	}
	if inUse, ok := r.predecessorTable(); ok {
		return inUse
	}
	b, err := os.ReadFile(r.cfg.StateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return t
	case err == nil:
		err = json.Unmarshal(b, &t)
	}
	if err != nil {
		r.logger.Error("last route table could not be read", "file", r.cfg.StateFile, "err", err)
		return api.RouteTable{}
	}
	return t
}

// predecessorTable returns the table of the router that this one will take over from. The file may be older.
func (r *Router) predecessorTable() (t api.RouteTable, ok bool) {
	if !r.cfg.Takeover {
		return t, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := Dial(r.cfg.ControlSocket).call(ctx, http.MethodGet, "/table", nil, &t)
	return t, err == nil
}

// store writes the table to disk for the next start. It does so in the background and only logs an error, because a
// disk that is full or hangs must not block route changes.
func (r *Router) store(t api.RouteTable) {
	if r.cfg.StateFile == "" || r.replaced.Load() { // then the file belongs to the successor
		return
	}
	r.disk.Go(r.cfg.StateFile, func() error {
		b, err := json.Marshal(t)
		if err == nil {
			err = durable.WriteFile(r.cfg.StateFile, b)
		}
		if err != nil {
			r.logger.Error("route table could not be kept", "file", r.cfg.StateFile, "err", err)
		}
		return nil
	})
}
