package control

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/source/uploads"
)

// upload is a source that the server reads for the caller.
type upload struct {
	// archive is a zip or a tar, which may be compressed; nil means the stored source that the request names. If name
	// ends in .yml or .yaml, archive may also be that single file.
	archive io.Reader
	name    string
	// changes are for a source without a manifest, and set has variables for the app.
	changes []api.ManifestChange
	set     map[string]string
	// accept may be nil. It is called after the source was read and before anything is stored. With newApp, it must
	// create the app, so that a source with a mistake leaves no app behind.
	accept func(*uploads.Source) error
	newApp bool
}

// buildUpload reads a source as `slipway deploy` reads a directory, and creates its build. It fills in the request's
// source, manifest and notes.
func (s *Server) buildUpload(ctx context.Context, r *pb.CreateBuildRequest, u upload) (*api.BuildInfo, error) {
	app := api.AppName(r.GetApp())
	v, err := s.read(ctx)
	if err == nil && !u.newApp {
		_, err = s.findApp(ctx, v, r.GetApp())
	}
	if err != nil {
		return nil, err
	}
	id := s.request(ctx, r.GetRequestId()).ids.Build()
	if b, ok := v.Build(id); ok && b.App == app { // the call is a retry
		return new(buildInfo(v, b)), nil
	}
	err = s.withUnpacked(ctx, r.GetSource(), u, func(dir *uploads.Dir) error {
		src, err := s.readUpload(ctx, app, dir, r.GetManifestFile(), u)
		if err == nil && u.accept != nil {
			err = u.accept(src)
		}
		if err != nil {
			return err
		}
		r.Variables = src.Set
		r.Manifest, r.ManifestFile, r.Held = src.Manifest, src.File, pb.Marshal(src.Held)
		r.Notes = slices.Concat(src.Notes, dir.Notes)
		r.Source, err = s.storeSource(ctx, src)
		return err
	})
	if err == nil && len(u.set) > 0 {
		err = s.setBuildVariables(ctx, r, id, u.set)
	}
	if err != nil {
		return nil, err
	}
	return s.createBuild(ctx, r, id, nil)
}

// withUnpacked calls use with a temporary directory that has the files of an upload.
func (s *Server) withUnpacked(ctx context.Context, digest string, u upload, use func(*uploads.Dir) error) error {
	select {
	case s.unpacking <- struct{}{}:
		defer func() { <-s.unpacking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if u.archive == nil {
		stored, err := s.cfg.Objects.Open(ctx, digest)
		if err != nil {
			return err
		}
		defer stored.Close()
		u.archive = stored
	}
	dir := &uploads.Dir{}
	defer func() {
		if err := dir.Remove(); err != nil {
			s.cfg.Log.Warn("upload not removed", "err", err)
		}
	}()
	if err := dir.Create(s.cfg.Uploads); err != nil {
		return fmt.Errorf("make room for the upload: %w", err)
	}
	if err := dir.Unpack(path.Base(cmp.Or(u.name, "source")), bufio.NewReader(u.archive)); err != nil {
		return api.Errorf(api.CodeInvalid, "the upload: %w", err)
	}
	return use(dir)
}

// readUpload reads unpacked files with what the rack knows about their app.
func (s *Server) readUpload(
	ctx context.Context, app api.AppName, dir *uploads.Dir, file string, u upload,
) (*uploads.Source, error) {
	if s.cfg.ReadUpload == nil {
		return nil, api.Errorf(api.CodeConflict, "this server reads no sources; use: slipway deploy -a %s", app)
	}
	file, err := dir.Finish(file, "")
	if err != nil {
		return nil, err
	}
	earlier := func() (string, map[string]string, error) {
		if u.newApp {
			return "", u.set, nil
		}
		text, stored, err := s.Earlier(app)
		env := map[string]string{}
		maps.Copy(env, stored)
		maps.Copy(env, u.set)
		return text, env, err
	}
	return s.cfg.ReadUpload(ctx, uploads.Upload{
		App: app, Dir: dir.Path(), File: file, Changes: u.changes, Alone: dir.Files == 1, Earlier: earlier,
		Manifest: func() (api.ManifestInfo, error) {
			if u.newApp {
				return api.ManifestInfo{StoresEdits: true}, nil
			}
			return s.Manifest(app)
		},
	})
}

// storeSource stores the files that a build needs, and returns their digest; "" if it needs none.
func (s *Server) storeSource(ctx context.Context, src *uploads.Source) (string, error) {
	archive, err := src.Pack(ctx)
	if err != nil || archive == nil {
		return "", err
	}
	defer archive.Close()
	digest, _, err := s.cfg.Objects.Put(ctx, archive, s.cfg.SourceMax)
	return digest, err
}

// setBuildVariables gives an app the variables for a build, unless the build would be refused.
func (s *Server) setBuildVariables(
	ctx context.Context, r *pb.CreateBuildRequest, id api.BuildID, set map[string]string,
) error {
	app := api.AppName(r.GetApp())
	// checkBuild resolves the references.
	if err := cmp.Or(s.checkStoreUses(ctx, app, set), s.checkStoreUses(ctx, app, r.GetVariables())); err != nil {
		return err
	}
	if _, _, err := s.checkBuild(ctx, r, id, set); err != nil {
		return err
	}
	return s.setVariables(ctx, app, set)
}
