package control

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// release is what a new release is made from.
type release struct {
	id          api.ReleaseID
	app         api.AppName
	build       api.BuildID // "" before the first build; the manifest is empty then
	manifest    string
	author      string
	description string
	// lenient allows required variables to be missing. A promotion does not allow it.
	lenient bool
	// images are the images of the build; nil means those that are stored with it.
	images map[api.ServiceName]api.Image
	// moves is the resource whose data have moved to where the manifest has it; "" for none.
	moves api.ResourceName
	// files are the configs in the source; nil means those that are stored with the build.
	files map[string]api.SourceFile
	// built are the services of the build; nil means those that are stored with it.
	built []api.ServiceSpec
	// made has the variables that were generated for the build.
	made map[string]string
	// more has variables that the app will get before the build is created.
	more map[string]string
	// places and session are api.Build.Places and the variables of a developer; nil means those stored with the build.
	places  map[api.ResourceName]api.Place
	session map[string]string
}

// setBuild changes the build of the release; "" keeps it.
func (r *release) setBuild(v *state.View, a *api.App, id string) error {
	if id == "" || id == string(r.build) {
		return nil
	}
	b, err := findBuild(v, a, id)
	if err != nil {
		return err
	}
	if b.Status != api.BuildComplete {
		return api.Errorf(api.CodeConflict, "build %s is %s; a release needs a complete one, see: slipway builds -a %s", b.ID,
			b.Status, a.Name)
	}
	if b.Options.Job != "" {
		return api.Errorf(api.CodeConflict, "build %s has only the image of job %s; see: slipway builds -a %s", b.ID,
			b.Options.Job, a.Name)
	}
	if b.Options.Update != "" {
		return api.Errorf(api.CodeConflict, "build %s has only the images of proposal %s; see: slipway proposals -a %s", b.ID,
			b.Options.Update, a.Name)
	}
	if b.Options.Upgrades != "" {
		return api.Errorf(api.CodeConflict, "build %s has only an image of resource %s; see: slipway builds -a %s", b.ID,
			b.Options.Upgrades, a.Name)
	}
	r.build, r.manifest = b.ID, b.Manifest
	r.description = "build:" + id + strings.TrimPrefix(r.description, "env")
	return nil
}

// compile creates the record of a release. It loads the manifest with the environment, and encrypts everything that
// may be secret.
func (s *Server) compile(r release, env map[string]string) (*api.Release, error) {
	env, err := s.generate(r.app, r.manifest, env, r.made)
	if err == nil && r.files == nil {
		r.files, err = s.filesOf(r.build, r.manifest, r.images)
	}
	if err != nil {
		return nil, err
	}
	shared, err := s.withShared(s.cfg.Store.View(), r.app, env)
	if err == nil && r.session == nil {
		r.session, err = s.sessionOf(r.build)
	}
	if err != nil {
		return nil, err
	}
	env, replaced := overlay(s.cfg.Store.View(), r.app, r.manifest, shared.env, r.session)
	secrets := api.ReleaseSecrets{Env: env}
	out := &api.Release{
		ID: r.id, App: r.app, Build: r.build, Author: r.author, Description: r.description,
		Manifest: r.manifest, EnvNames: slices.Sorted(maps.Keys(shared.env)), Shared: shared.versions,
	}
	if r.build != "" {
		if secrets, err = s.compileServices(r, env, out); err != nil {
			return nil, err
		}
	}
	secrets.Replaced = replaced
	if err := cmp.Or(s.checkLogins(s.cfg.Store.View(), out, secrets), s.inherit(out, &secrets)); err != nil {
		return nil, err
	}
	secrets.References = shared.references
	if err := s.sealRelease(out, secrets); err != nil {
		return nil, err
	}
	return out, nil
}

// compileServices fills a release from the manifest of its build, and returns its secrets.
func (s *Server) compileServices(r release, env map[string]string, out *api.Release) (api.ReleaseSecrets, error) {
	v, none := s.cfg.Store.View(), api.ReleaseSecrets{}
	o := s.optionsFor(r.app, manifest.Options{
		Env: env, Files: r.files, Placeholders: true, URL: s.publicURL(r.app), Places: r.places,
	})
	b, stored := v.Build(r.build)
	if stored {
		o.Places = b.Places
	}
	if r.built != nil {
		o.Outside = outsideRack(r.built)
	} else if stored {
		r.built, o.Outside = b.Services, outsideRack(b.Services)
		if r.images == nil {
			r.images = b.Images
		}
	}
	passwords, err := s.passwords(r.app, r.manifest, o)
	if err != nil {
		return none, err
	}
	o.SkipRequired, o.Passwords = r.lenient, passwords
	m, err := manifest.Load(r.manifest, o)
	if err == nil {
		err = checkOrigins(v, r.app, m, env)
	}
	if err != nil {
		return none, err
	}
	out.Services = s.onPlatforms(dropUnbuiltInits(keepPages(sizedSpecs(v, m), r.built), r.images), r.images)
	leaveToOthers(v, r.app, out.Services)
	secrets := m.Secrets(env)
	if secrets.Mailless, err = mailless(r.manifest, o, secrets); err != nil {
		return none, err
	}
	if err := v.SetHomes(r.app, out.Services); err != nil {
		return none, err
	}
	if err := hashLogins(out.Services, env, m.Services); err != nil {
		return none, err
	}
	if v.Format() >= timersFormat {
		out.Timers = m.Schedules()
	}
	out.Logs, out.Alerts, out.Jobs = s.logPolicy(m.Logs), m.Alerts, m.JobSpecs()
	out.Updates = m.Updates
	out.Drains, secrets.Drains = s.drains(r.app, m)
	secrets.Resources, out.Managed = passwords, m.Managed()
	if r.moves != "" {
		err = movingResource(v, out, r.moves)
	}
	err = cmp.Or(err, checkPlaces(v, out, r.moves), s.checkPreviewData(v, out, secrets), confineRelease(v, out, &secrets))
	return secrets, err
}

// publicURL returns manifest.Options.URL for an app: that of the first domain that a service has for itself, or else of
// its name in the rack.
func (s *Server) publicURL(app api.AppName) func(*api.ServiceSpec) string {
	return func(spec *api.ServiceSpec) string {
		v, own := s.cfg.Store.View(), []api.ServiceSpec{*spec}
		leaveToOthers(v, app, own)
		for _, domain := range own[0].Domains {
			if !strings.HasPrefix(domain, "*") {
				return v.Rack().URL(domain)
			}
		}
		for _, p := range own[0].Paths {
			if p.Host != "" && !strings.HasPrefix(p.Host, "*") {
				return v.Rack().URL(p.Host) + p.Path
			}
		}
		var info api.ServiceInfo
		Address(&info, v.Rack(), app, spec)
		return info.URL
	}
}

// dropUnbuiltInits removes init containers for which the build has no image: it is older than the rack's support for
// them.
func dropUnbuiltInits(specs []api.ServiceSpec, images map[api.ServiceName]api.Image) []api.ServiceSpec {
	for i := range specs {
		if own := specs[i].InitContainer; own != nil && own.Image != "" && images[api.InitImage(specs[i].Name)].Digest == "" {
			specs[i].InitContainer = nil
		}
	}
	return specs
}

// onPlatforms records with each service the platforms of its image.
func (s *Server) onPlatforms(specs []api.ServiceSpec, images map[api.ServiceName]api.Image) []api.ServiceSpec {
	if s.cfg.Store.View().Format() < state.FormatPlatforms {
		return specs
	}
	for i := range specs {
		specs[i].Platforms = images[specs[i].Name].Platforms
	}
	return specs
}

// timersFormat is the first format that supports timers.
const timersFormat = 3

// options adds the options with which this rack reads manifests.
func (s *Server) options(o manifest.Options) manifest.Options {
	o.AllowPrivileged, o.CheckHostPaths = s.cfg.AllowPrivileged, true
	v := s.cfg.Store.View()
	o.Format = v.Format()
	if o.Format < resourcesFormat {
		o.Outside = outsideRack(nil)
	}
	_, o.AWS = v.Cloud()
	return o
}

// outsideRack returns a function that reports whether a resource is not among services: it has no image, or no process.
func outsideRack(services []api.ServiceSpec) func(api.ResourceName) bool {
	return func(name api.ResourceName) bool {
		return !slices.ContainsFunc(services, func(s api.ServiceSpec) bool {
			return s.Name == name.Service() && s.Resource != ""
		})
	}
}

// passwords returns the passwords of an app's resources: those of its newest release, also for resources that are not
// in the manifest now, and new ones for new resources.
func (s *Server) passwords(app api.AppName, text string, o manifest.Options) (map[api.ResourceName]string, error) {
	all := map[api.ResourceName]string{}
	if newest, ok := newestRelease(s.cfg.Store.View(), app); ok {
		secrets, err := s.secrets.Release(newest)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, secrets.Resources)
	}
	o.SkipRequired = true
	m, err := manifest.Load(text, o)
	if err != nil {
		return all, nil // the next one who reads it gets the error
	}
	for _, r := range m.Resources {
		if r.Service != nil && all[r.Name] == "" {
			all[r.Name] = cmp.Or(passwordOf(all, r.Name.Service()), NewPassword())
		}
	}
	return all, nil
}

// pinResourceImages keeps the image of a resource as long as its image name stays the same. Otherwise a moved tag would
// restart the database, perhaps with another collation. To get a new version, change the manifest.
func pinResourceImages(
	v *state.View, b *api.Build, images map[api.ServiceName]api.Image,
) map[api.ServiceName]api.Image {
	images = maps.Clone(images)
	for i := range b.Services {
		spec := &b.Services[i]
		if spec.Resource == "" || spec.Image == api.BoxImage { // which follows the version of the rack
			continue
		}
		if runs := v.Upgraded(b.App, spec); runs != nil && runs.Image == spec.Image {
			images[spec.Name] = imageOf(v, *runs, spec.Name)
			continue
		}
		before, then := lastDeployed(v, b.App, spec.Name)
		if before == nil || then.Image != spec.Image {
			continue
		}
		if build, ok := v.Build(before.Build); ok && build.Images[spec.Name].Digest != "" {
			images[spec.Name] = build.Images[spec.Name]
		}
	}
	return images
}

// resourcesFormat is the first format that supports resources. Older servers cannot read their services.
const resourcesFormat = 3

// passwordOf returns the password that the data of a service has, or "" if there is none. A resource that was written
// with _ and is now written with - has the same data.
func passwordOf(all map[api.ResourceName]string, service api.ServiceName) string {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if name.Service() == service {
			return all[name]
		}
	}
	return ""
}

// NewPassword returns 128 random bits as characters that need no escaping in a URL.
func NewPassword() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// lastDeployed returns the last recorded release that was deployed successfully with a resource, and the spec of the
// resource in it. It returns nil if there is none.
func lastDeployed(v *state.View, app api.AppName, name api.ServiceName) (*api.Release, *api.ServiceSpec) {
	for d := range v.Deployments(app) {
		if spec, ok := v.Spec(d.Release, name); ok && spec.Resource != "" && d.Status == api.DeploySucceeded {
			r, _ := v.Release(d.Release)
			return r, spec
		}
	}
	return nil, nil
}
