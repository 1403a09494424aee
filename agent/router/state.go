package router

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"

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

// store writes the table to disk for the next start. An error is only logged, because a full disk must not block route
// changes.
func (r *Router) store(t api.RouteTable) {
	if r.cfg.StateFile == "" {
		return
	}
	b, err := json.Marshal(t)
	if err == nil {
		err = durable.WriteFile(r.cfg.StateFile, b)
	}
	if err != nil {
		r.logger.Error("route table could not be kept", "file", r.cfg.StateFile, "err", err)
	}
}
