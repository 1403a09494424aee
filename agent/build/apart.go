package build

import (
	"cmp"
	"crypto/sha256"
	"fmt"

	"github.com/moby/buildkit/solver/pb"
	"github.com/opencontainers/go-digest"

	"slipway/api"
)

// These frontend attributes carry a cacheScope. They are not build arguments, so neither a Dockerfile nor a user can
// set them.
const (
	appScopeAttr    = "slipway:namespace"
	sharedScopeAttr = "slipway:shared-namespace"
)

// cacheScope names the two parts of the cache that a build may use.
type cacheScope struct {
	// app has the build contexts, the cache mounts, and the results of the steps that mount a cache or a secret.
	app string
	// shared has the results of all other steps.
	shared string
}

// cacheScope returns the parts of the cache that belong to a job's app and to its team. A later app or team with the
// same name gets other parts, and so does an app that has moved to another team. A job shares nothing if strangers
// wrote its source, or if its team is unknown.
func (j *Job) cacheScope() cacheScope {
	team := cmp.Or(j.Build.Team, &api.BuildTeam{})
	shared := hashName(fmt.Sprintf("team %q %d", team.Name, team.Created.UnixNano()))
	app := hashName(fmt.Sprintf("app %q %d %s %t", j.App, j.Build.AppCreated.UnixNano(), shared, j.Build.Fork))
	if j.Build.Fork || j.Build.Team == nil {
		shared = app
	}
	return cacheScope{app: app, shared: shared}
}

func hashName(text string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(text))) }

// keepApart changes the steps of a build so that they use only the cache of one scope. See confine for what that means
// for a step. Steps refer to each other by their digests, so all that follow a changed one change too.
func keepApart(def *pb.Definition, scope cacheScope) error {
	renamed := map[string]string{}
	for i, doc := range def.Def { // each step comes after its inputs
		var op pb.Op
		if err := op.UnmarshalVT(doc); err != nil {
			return fmt.Errorf("read a step of the build: %w", err)
		}
		changed := op.GetExec() != nil
		if changed {
			confine(op.GetExec(), scope)
		}
		for _, input := range op.Inputs {
			if name, ok := renamed[input.Digest]; ok {
				input.Digest, changed = name, true
			}
		}
		if !changed {
			continue
		}
		next, err := op.Marshal()
		if err != nil {
			return fmt.Errorf("write a step of the build: %w", err)
		}
		def.Def[i], renamed[digest.FromBytes(doc).String()] = next, digest.FromBytes(next).String()
	}
	def.Metadata = rekey(def.Metadata, renamed)
	if def.Source != nil {
		def.Source.Locations = rekey(def.Source.Locations, renamed)
	}
	return nil
}

// confine ties the result of a step that runs a command, and its cache mounts, to a scope.
//
// The engine finds the result of a step by a key that leaves out what the command downloads or generates, and what its
// cache mounts and secrets contain. An equal step of anybody else would get that result. So each step also mounts an
// optional secret that is named after the scope. There is no such secret, so nothing is mounted, but its name is part
// of the key. Other steps only copy files, and their keys cover those files.
func confine(step *pb.ExecOp, scope cacheScope) {
	private := len(step.Secretenv) > 0
	for _, m := range step.Mounts {
		if m.CacheOpt != nil {
			m.CacheOpt.ID = scope.app + "/" + m.CacheOpt.ID
		}
		private = private || m.MountType == pb.MountType_CACHE || m.MountType == pb.MountType_SECRET
	}
	owner := scope.shared
	if private {
		owner = scope.app
	}
	step.Mounts = append(step.Mounts, &pb.Mount{
		Input: int64(pb.Empty), Output: int64(pb.SkipOutput), Dest: "/run/secrets/." + owner,
		MountType: pb.MountType_SECRET, SecretOpt: &pb.SecretOpt{ID: "slipway:" + owner, Optional: true},
	})
}

// rekey returns what is known about steps, by their new digests.
func rekey[V any](known map[string]V, renamed map[string]string) map[string]V {
	out := make(map[string]V, len(known))
	for name, v := range known {
		if to, ok := renamed[name]; ok {
			name = to
		}
		out[name] = v
	}
	return out
}
