package control

import (
	"path"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// projectOf returns the project that a build records; nil if the request has none, or the rack cannot store it yet.
func projectOf(v *state.View, r *pb.CreateBuildRequest) (*api.Project, error) {
	if len(r.GetProject()) == 0 || len(r.GetProject()) > remarkMax || v.Format() < state.FormatProjects {
		return nil, nil
	}
	return pb.Unmarshal[*api.Project](r.GetProject())
}

// connectedProject returns the project that an app follows at a git host; nil for none.
func connectedProject(v *state.View, app api.AppName) *api.Project {
	g, ok := v.GitConnection(app)
	if !ok {
		return nil
	}
	host, ok := v.GitHost(g.Host)
	if !ok {
		return nil
	}
	remote := api.RemoteName(strings.TrimSuffix(host.URL, "/") + "/" + g.Repository)
	return &api.Project{Remotes: []string{remote}, Dir: path.Clean("/" + g.Dir)[1:]}
}
