package control

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/engines"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/source/edit"
)

// The CLI of version 0.6.0 does not state its version, so the rack cannot tell it from older ones when it connects.
// This file recognizes the requests that only an older CLI sends, and that could lose data or open a service.

// outdatedCLI refuses such a request. harm says what the CLI would do.
func outdatedCLI(harm string) error {
	return api.Errorf(api.CodeConflict, "this slipway CLI is too old for the rack, and %s; update the CLI and try again",
		harm)
}

// dropsEdits reports whether a build sends the app's held manifest back without the derived manifest and the user's
// edits. A request with an older revision does not count, because the state refuses it and the client reads again.
func dropsEdits(v *state.View, r *pb.CreateBuildRequest) bool {
	a, exists := v.App(api.AppName(r.GetApp()))
	if !exists || len(r.GetHeld()) == 0 || r.GetManifestFile() != manifest.FileNames()[0] {
		return false
	}
	sent, err := pb.Unmarshal[api.Held](r.GetHeld())
	if err != nil || !sent.Settled || sent.Derived != "" {
		return false
	}
	known := manifestOf(v, a).Held
	return known != nil && known.Derived != "" && known.Revision == sent.Revision
}

// checkOldConversion refuses a build that would open a running service, if a CLI before 0.7.0 has converted it from a
// Compose file. Such a CLI ignores labels and networks, and publishes ports that are bound to 127.0.0.1.
func (s *Server) checkOldConversion(ctx context.Context, r *pb.CreateBuildRequest) error {
	md, _ := metadata.FromIncomingContext(ctx)
	if _, stated := pb.StatedLevel(md); stated || !edit.FromCompose(r.GetManifestFile(), r.GetManifest()) {
		return nil
	}
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil || a.Deployment == "" {
		return err
	}
	b, err := s.draftBuild(ctx, v, a, r, api.NewIDs(s.cfg.Rand()).Build(), nil)
	if err != nil {
		return err
	}
	next, err := s.unbuilt(v, a, *b, r)
	if err != nil {
		return err
	}
	if opened := releases.Openings(v, a, next.Release); len(opened) > 0 {
		return outdatedCLI("the way it reads " + r.GetManifestFile() + " would " + strings.Join(opened, ", and "))
	}
	return nil
}

// runsImportCommand reports whether a session would pipe a dump into a database's own process. That would bypass the
// rules of operations, and an interrupted upload would look complete.
func runsImportCommand(v *state.View, p *api.Process, open *pb.Open) bool {
	if open.Kind != kindExec || !open.Stdin || p.Kind != api.KindService {
		return false
	}
	record, err := importTarget(v, p.Key())
	return err == nil && slices.Equal(open.Command, inShell(engines.Of(record.Resource).Tools().Import))
}
