package build

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/moby/buildkit/solver/pb"
	"github.com/opencontainers/go-digest"
)

// namespaceAttr is the frontend attribute with the namespace of the app. It is no build argument, so neither a
// Dockerfile nor a user can set it.
const namespaceAttr = "slipway:namespace"

// namespace names the part of the cache that belongs to the app of a job. A later app with the same name has another.
func (j *Job) namespace() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", j.App, j.Build.AppCreated.UnixNano()))
	if j.Build.Fork {
		return fmt.Sprintf("%s%x", forkPrefix, sum[:16])
	}
	return fmt.Sprintf("%x", sum[:16])
}

// forkPrefix begins the namespace of a source that strangers wrote. All of its steps have results of their own.
const forkPrefix = "fork-"

// keepApart changes the steps of a build so that they use only the cache of one namespace. See confine for what that
// means for a step. Steps refer to each other by their digests, so all that follow a changed one change too.
func keepApart(def *pb.Definition, namespace string) error {
	renamed := map[string]string{}
	for i, doc := range def.Def { // each step comes after its inputs
		var op pb.Op
		if err := op.UnmarshalVT(doc); err != nil {
			return fmt.Errorf("read a step of the build: %w", err)
		}
		changed := confine(op.GetExec(), namespace)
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

// confine moves the cache mounts of a step into a namespace, and reports whether it has changed the step.
//
// The engine finds the result of a step by a key that leaves out what cache mounts and secrets contain. An equal step
// of another app would get that result, with whatever was copied from them. So such a step also mounts an optional
// secret with the name of the namespace. There is none, so nothing is mounted, but the name is part of the key.
func confine(step *pb.ExecOp, namespace string) bool {
	private := len(step.GetSecretenv()) > 0 || step != nil && strings.HasPrefix(namespace, forkPrefix)
	for _, m := range step.GetMounts() {
		if m.CacheOpt != nil {
			m.CacheOpt.ID = namespace + "/" + m.CacheOpt.ID
		}
		private = private || m.MountType == pb.MountType_CACHE || m.MountType == pb.MountType_SECRET
	}
	if private {
		step.Mounts = append(step.Mounts, &pb.Mount{
			Input: int64(pb.Empty), Output: int64(pb.SkipOutput), Dest: "/run/secrets/." + namespace,
			MountType: pb.MountType_SECRET, SecretOpt: &pb.SecretOpt{ID: "slipway:" + namespace, Optional: true},
		})
	}
	return private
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
