package api

import (
	"maps"
	"slices"
	"time"
)

// App is an app of a user. Its environment is stored in its releases.
type App struct {
	Name    AppName   `json:"name"`
	Created time.Time `json:"created"`
	// Team owns the app; "" for none.
	Team TeamName `json:"team,omitzero" since:"12"`
	// Locked apps cannot be deleted, and their data is never disposable.
	Locked bool `json:"locked,omitempty"`
	// DataLocked is set by servers up to version 0.6. It is read only to replay their log.
	DataLocked bool `json:"data_locked,omitzero" since:"14"`
	// Release is the active release: the last one whose deployment succeeded. Empty before
	// the first.
	Release ReleaseID `json:"release,omitempty"`
	// Deployment is the newest deployment, finished or not. Empty before the first.
	Deployment DeploymentID `json:"deployment,omitempty"`
	// Deleting is set when the app is being deleted: its processes are stopped, then its records are removed.
	Deleting bool `json:"deleting,omitempty"`
	// Volumes is the name of the directory of its volumes on nodes; "" means the name of the app. An app gets a
	// different name while nodes still keep the volumes of a deleted app with the same name.
	Volumes string `json:"volumes,omitempty" since:"3"`
	// NextRelease is the number that the next release of the app gets, from 1.
	NextRelease int `json:"next_release"`
	// Pipeline has the gates of its deployments; nil for none.
	Pipeline *Pipeline `json:"pipeline,omitempty" since:"12"`
	// Pauses keep new requests from the app or some of its services, one for each.
	Pauses *Pauses `json:"pauses,omitempty" since:"6"`
	// Origin is the app that this one is a clone of; "" if it is none. Clones leave host names and ports to other apps,
	// and their timers start suspended.
	Origin AppName `json:"origin,omitempty" since:"9"`
	// Preview is set if the app is the preview of a pull request.
	Preview *PreviewOf `json:"preview,omitempty" since:"12"`
	// VisitorPassword is set once the app holds a copy of real data. Its routes are then closed to other visitors.
	VisitorPassword *VisitorPassword `json:"visitor_password,omitempty" since:"16"`
	// Expires is when the rack deletes the app; zero for never.
	Expires time.Time `json:"expires,omitzero" since:"9"`
	// EndNoted is set when an event has said that this end is near.
	EndNoted bool `json:"end_noted,omitempty" since:"10"`
	// Returned is when the app was restored after another one had had its name; zero if that never happened.
	Returned time.Time `json:"returned,omitzero" since:"12"`
	// Closed means that all its services are closed, see ServiceSpec.Closed. Confined means that it may call no other app.
	Closed   bool `json:"closed,omitzero" since:"12"`
	Confined bool `json:"confined,omitzero" since:"12"`
	// Allowances open services of the app to other apps, sorted by service and caller.
	Allowances []Allowance `json:"allowances,omitempty" since:"16"`
	// Trial means that it is the clone in which the rack tries an update. It reaches nothing but its own services.
	Trial bool `json:"trial,omitzero" since:"13"`
	// Mail says whether a clone may send mail.
	Mail MailPolicy `json:"mail,omitempty" since:"14"`
	// UpdateSought is when the rack last began to look for new images.
	UpdateSought time.Time `json:"update_sought,omitzero" since:"13"`
	// Held is the manifest that the rack holds for it; nil if it holds none.
	Held *Held `json:"held,omitempty" since:"13"`
	// Rename is set while the rack gives it another name.
	Rename *Rename `json:"rename,omitempty" since:"13"`
	// Operations are its latest renames, and moves to or from AWS.
	Operations *AppOperations `json:"operations,omitempty" since:"14"`
	// Folder names the app's own folder of secrets if a rename has separated it from Name. NoFolder means that the app
	// has no folder of its own. See OwnFolder.
	Folder   AppName `json:"folder,omitzero" since:"14"`
	NoFolder bool    `json:"no_folder,omitzero" since:"14"`
	// ShortAddresses means that the app's addresses are APP.DOMAIN and APP--SERVICE.DOMAIN. Apps that were created
	// before version 0.5 keep SERVICE.APP.DOMAIN.
	ShortAddresses bool `json:"short_addresses,omitzero" since:"14"`
}

// Rename is a change of the name of an app. The app stops, gets the name, and starts again if it was running.
type Rename struct {
	To AppName `json:"to,omitempty" since:"13"`
	// ID makes the requests of its steps.
	ID     string `json:"id,omitempty" since:"13"`
	Author string `json:"author,omitempty" since:"13"`
	Start  bool   `json:"start,omitzero" since:"13"`
}

// NameSince returns since when the name has meant this app and no other. Events, log lines and metrics carry only the
// name, so older ones may be those of another app.
func (a *App) NameSince() time.Time {
	if a.Returned.IsZero() {
		return a.Created
	}
	return a.Returned
}

// Disposable reports whether the rack made the app to try something, and deletes it with its data afterwards.
func (a *App) Disposable() bool { return (a.Preview != nil || a.Trial) && !a.Locked }

// BuildStatus is the status of a build.
type BuildStatus string

// The statuses of a build, in order.
const (
	BuildCreated  BuildStatus = "created"
	BuildRunning  BuildStatus = "running"
	BuildComplete BuildStatus = "complete"
	BuildFailed   BuildStatus = "failed"
)

// Ended reports whether the status is final.
func (s BuildStatus) Ended() bool { return s == BuildComplete || s == BuildFailed }

// Build turns source into image digests. It is immutable once it has ended.
type Build struct {
	ID     BuildID `json:"id"`
	App    AppName `json:"app"`
	Author string  `json:"author"`
	// Reason is why the author asked for the build. It is also recorded with everything that results from the build.
	Reason      string    `json:"reason,omitempty"`
	Description string    `json:"description,omitempty"`
	GitSHA      string    `json:"git_sha,omitempty"`
	Created     time.Time `json:"created"`
	// Sequence is higher for a later build, whatever the clocks say. It is 0 in the records of older versions.
	Sequence uint64 `json:"sequence,omitzero" since:"16"`
	// Source is the digest ("sha256:…") of the uploaded tar in the rack's object store.
	// Empty for a build of image services only.
	Source string `json:"source,omitempty"`
	// Manifest is the text of the manifest as it was in the source, not interpolated.
	Manifest string `json:"manifest"`
	// ManifestFile is the name of the file that Manifest was read from.
	ManifestFile string       `json:"manifest_file"`
	Options      BuildOptions `json:"options"`
	// Services is what the manifest says should be built, without secret values.
	Services []ServiceSpec `json:"services,omitempty"`
	// Sealed is a BuildSecrets as JSON, encrypted with the rack's keyring.
	Sealed []byte `json:"sealed,omitempty"`

	Status BuildStatus `json:"status"`
	// Process is the process that runs the build; empty until it is placed.
	Process ProcessID `json:"process,omitempty"`
	// Platform is the platform that the build runs on and builds for, such as "linux/arm64"; "" for any.
	Platform string    `json:"platform,omitempty" since:"4"`
	Started  time.Time `json:"started,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	// Images maps each service to the image that the build made or mirrored for it. An imported build has them from
	// the start. The image of a resource may be added later; see BuildOptions.Completes.
	Images map[ServiceName]Image `json:"images,omitempty"`
	// Pulls are the images that the build took from registries, including base images.
	Pulls []Pull `json:"pulls,omitempty" since:"14"`
	// Failure says why a failed build failed: the step and its last lines.
	Failure string `json:"failure,omitempty"`
	// Cancelled means that it has failed because somebody stopped it.
	Cancelled bool `json:"cancelled,omitzero" since:"13"`
	// Release is the release made from the build; empty until the build is complete. Deployment is its promotion, if
	// one was requested with the build, or the deployment for which it pulls images.
	Release    ReleaseID    `json:"release,omitempty"`
	Deployment DeploymentID `json:"deployment,omitempty"`
	// Proposal is where that promotion waits instead, if the app has gates.
	Proposal ProposalID `json:"proposal,omitempty" since:"12"`
	// Authors are more names of those who have a part in the build, such as who pushed its commit. They cannot approve it.
	Authors []string `json:"authors,omitempty" since:"12"`
	// Promoted is the build of another app whose images it has; "" for none. They may have been built again from its
	// source. Only version 0.6.0 wrote Reads.
	Promoted BuildID  `json:"promoted,omitempty" since:"12"`
	Reads    []string `json:"reads,omitempty" since:"12"`
	// Project is where its source is in git; nil if that is not known.
	Project *Project `json:"project,omitempty" since:"13"`
	// Held means that Manifest is not from the source: the rack holds it.
	Held bool `json:"held,omitzero" since:"13"`
	// Stored is what the rack held beside Manifest. A rollback to this build restores it.
	Stored *Held `json:"stored,omitempty" since:"14"`
	// Notes say how the source was read, and what the user should check.
	Notes []string `json:"notes,omitempty" since:"14"`
	// Dropped describes the changes that users made to the app, and that a promotion could not keep.
	Dropped []string `json:"dropped,omitempty" since:"16"`
	// Places has the resources that the rack has put elsewhere than their types ask for.
	Places map[ResourceName]Place `json:"places,omitempty" since:"13"`
}

// Precedes reports whether a build was created before another one.
func (b *Build) Precedes(other *Build) bool {
	if b.Sequence != other.Sequence {
		return b.Sequence < other.Sequence
	}
	return b.Created.Before(other.Created)
}

// Imported reports whether a build was created with its images, so that there is nothing to build.
func (b *Build) Imported() bool { return b.Status == BuildCreated && len(b.Images) > 0 }

// OnlyCopies reports whether a build runs no Dockerfile, because all its services name an image.
func (b *Build) OnlyCopies() bool {
	return len(b.Services) > 0 && !slices.ContainsFunc(b.Services, func(s ServiceSpec) bool { return s.Build != nil })
}

// BuildSecrets is the part of a build that is encrypted at rest.
type BuildSecrets struct {
	// Env is the environment at the start of the build. Arguments that are not given are taken from it.
	Env map[string]string `json:"env,omitempty"`
	// Args are the arguments given for this build. They are never stored in BuildOptions.
	Args map[string]string `json:"args,omitempty"`
	// Files describes what the configs of the manifest name in the source, by path.
	Files map[string]SourceFile `json:"files,omitempty"`
	// Recipe is nil if the build runs no Dockerfile, was imported, or is from version 0.6.0.
	Recipe *BuildRecipe `json:"recipe,omitempty"`
	// Set has the variables that the app gets with the build's release, and Was their earlier values, if they had any.
	Set map[string]string `json:"set,omitempty"`
	Was map[string]string `json:"was,omitempty"`
	// Inputs is nil if the build is from version 0.6.0, or has the images of another one.
	Inputs ServiceInputs `json:"inputs,omitzero"`
}

// BuildRecipe says how images were made from a source, so that they can be made again with other build arguments.
type BuildRecipe struct {
	// Arguments are the variables that can change the images, and Values are those that the images were built with.
	Arguments []string       `json:"arguments,omitempty"`
	Values    ArgumentValues `json:"values,omitempty"`
	// WithInputs is false for the images of version 0.6.0, which were built without BuildInputs.
	WithInputs bool `json:"with_inputs,omitzero"`
	// Given are the arguments that were given for the first build. They never change.
	Given map[string]string `json:"given,omitempty"`
	// Bases are the base images that another build has pulled for these images.
	Bases []Pull `json:"bases,omitempty"`
}

// ArgumentValues has the values of build arguments, by service and name.
type ArgumentValues map[ServiceName]map[string]string

// BuildOptions are the options that a user sets for each build.
type BuildOptions struct {
	// Args are build arguments, NAME to value; they override the environment.
	Args    map[string]string `json:"args,omitempty"`
	NoCache bool              `json:"no_cache,omitempty"`
	// Development builds the stage named "development" if the Dockerfile has one.
	Development bool `json:"development,omitempty"`
	// Promote deploys the release as soon as it is created, whether or not the client still waits.
	Promote bool `json:"promote,omitempty"`
	// Rehearse gives that deployment a rehearsal.
	Rehearse bool `json:"rehearse,omitzero" since:"12"`
	// Consent says what happens if that deployment is destructive. The default is the consent of the call.
	Consent Consent `json:"consent,omitzero" since:"14"`
	// KeepImages makes the build reuse the images that the app runs, and their base images, wherever the name is
	// unchanged. Without it, the build looks up each tag again.
	KeepImages bool `json:"keep_images,omitzero" since:"14"`
	// Moves is the resource whose data have moved to where the manifest of this build has it. Only the rack sets it.
	Moves ResourceName `json:"moves,omitempty" since:"10"`
	// Upgrades is the resource for whose upgrade the build fetches an image. Such a build has no release. Only the rack
	// sets it.
	Upgrades ResourceName `json:"upgrades,omitzero" since:"12"`
	// Job is the job whose image the build makes. Such a build has no release. Only the rack sets it.
	Job JobID `json:"job,omitzero" since:"12"`
	// Update is the proposal for which the build fetches or rebuilds images. Such a build has no release. Only the rack
	// sets it.
	Update ProposalID `json:"update,omitzero" since:"13"`
	// Completes is the build that gets the images which this one pulls, because a deployment needs them. Such a build has
	// no release. Only the rack sets it.
	Completes BuildID `json:"completes,omitzero" since:"15"`
}

// OnlyImages reports whether the build makes no release.
func (o *BuildOptions) OnlyImages() bool {
	return o.Upgrades != "" || o.Job != "" || o.Update != "" || o.Completes != ""
}

// Image is one image in the rack's registry.
type Image struct {
	// Repository is the path in the registry, without a host: "hello".
	Repository string `json:"repository"`
	// Digest is the manifest digest, "sha256:…".
	Digest string `json:"digest"`
	Size   Bytes  `json:"size,omitempty"`
	// Platforms are the platforms that the image runs on, separated by commas: "linux/amd64,linux/arm64"; "" if
	// unknown.
	Platforms string `json:"platforms,omitempty" since:"4"`
}

// RackHost stands for the rack's own registry in image references. It is never resolved: whoever pulls replaces it
// with the current address of a server.
const RackHost = "rack.internal"

// Ref returns the reference by digest.
func (i Image) Ref() string { return RackHost + "/" + i.Repository + "@" + i.Digest }

// Release is a numbered, immutable combination of a build, an environment and a manifest.
type Release struct {
	ID          ReleaseID `json:"id"`
	App         AppName   `json:"app"`
	Number      int       `json:"number"` // v1, v2, … per app
	Build       BuildID   `json:"build,omitempty"`
	Created     time.Time `json:"created"`
	Author      string    `json:"author"`
	Description string    `json:"description,omitempty"`
	// Manifest is the text as it was in the build, not interpolated.
	Manifest string `json:"manifest,omitempty"`
	// Services is the result of the manifest and the environment, without secret values.
	Services []ServiceSpec `json:"services,omitempty"`
	// Timers run at set times while the release is active.
	Timers []Timer `json:"timers,omitempty" since:"3"`
	// Jobs can be started while the release is active.
	Jobs []JobSpec `json:"jobs,omitzero" since:"12"`
	// Sealed is a ReleaseSecrets as JSON, encrypted with the rack's keyring. EnvNames lists the names of its
	// variables, sorted, so that they can be shown without decrypting it.
	Sealed   []byte   `json:"sealed,omitempty"`
	EnvNames []string `json:"env_names,omitempty"`
	// EnvDigest is a keyed digest of the environment: equal digests mean equal values.
	EnvDigest string `json:"env_digest,omitempty"`
	// ServiceDigests are keyed digests of the part of Sealed that each service gets: equal digests mean equal
	// environments and commands. Releases from before format 3 have none.
	ServiceDigests map[ServiceName]string `json:"service_digests,omitzero" since:"3"`
	// Logs is how long the logs of the app are kept while the release is active; nil for the default.
	Logs *LogPolicy `json:"logs,omitempty" since:"6"`
	// Drains send the logs of the app elsewhere while the release is active. Their targets are in ReleaseSecrets.
	Drains []ReleaseDrain `json:"drains,omitempty" since:"6"`
	// Managed are the resources that AWS holds: the options of each one, with its type as "type".
	Managed map[ResourceName]map[string]string `json:"managed,omitempty" since:"8"`
	// Alerts are asked while the release is active.
	Alerts []Alert `json:"alerts,omitzero" since:"12"`
	// Stopped means that somebody has stopped the app: none of Services has a copy.
	Stopped bool `json:"stopped,omitzero" since:"13"`
	// Shared has the version of each shared value in the environment, by its reference.
	Shared map[string]uint64 `json:"shared,omitempty" since:"13"`
	// Links ties the host names in Sealed to resources whose app has been renamed since the release was made.
	Links []ResourceLink `json:"links,omitzero" since:"14"`
	// Steady means that the services of the app have steady addresses for each other.
	Steady bool `json:"steady,omitzero" since:"13"`
	// Updates is set if the rack looks for new images while the release is active.
	Updates *Updates `json:"updates,omitempty" since:"13"`
	// AfterFailure is the Sequence of the app's last deployment that had failed when the release was made. The release
	// may have changes that later deployments have tried, but has those of earlier ones only if a user set them again.
	AfterFailure uint64 `json:"after_failure,omitzero" since:"16"`
	// SkipsHooks means that a later build has migrated the app's data, so its before-promote hooks do not run.
	SkipsHooks bool `json:"skips_hooks,omitzero" since:"16"`
	// OtherDatabase means that its variables name another database than those of the release that was active when it
	// was made. Its hooks are then never skipped.
	OtherDatabase bool `json:"other_database,omitzero" since:"16"`
}

// HasResource reports whether the release has a resource, in the rack or at AWS.
func (r *Release) HasResource(name ResourceName) bool {
	_, managed := r.Managed[name]
	return managed || slices.ContainsFunc(r.Services, func(s ServiceSpec) bool { return s.Name == name.Service() })
}

// ReleaseSecrets is the part of a release that is encrypted at rest.
type ReleaseSecrets struct {
	// Env is the environment of the app.
	Env map[string]string `json:"env"`
	// Services holds what each service gets after the declaration rules and interpolation.
	Services map[ServiceName]ServiceSecrets `json:"services,omitempty"`
	// Resources holds the passwords of the resources that the rack runs, or has run, for the app. Their existing data
	// can only be opened with these passwords.
	Resources map[ResourceName]string `json:"resources,omitempty"`
	// Imports holds the passwords of the databases at AWS that the app takes over.
	Imports map[ResourceName]string `json:"imports,omitempty"`
	// Timers holds the commands of the timers. For one that starts a job, it holds the parameters as NAME=VALUE.
	Timers map[TimerName][]string `json:"timers,omitempty"`
	// Jobs holds the commands of the jobs, and the defaults of their parameters.
	Jobs map[JobName]JobSecrets `json:"jobs,omitempty"`
	// Configs holds the contents of the files that services get as configs, by config ID.
	Configs map[string]string `json:"configs,omitempty"`
	// Inputs holds what the builds of the services get if they are run for this release.
	Inputs ServiceInputs `json:"inputs,omitempty"`
	// Drains holds the targets of the log drains.
	Drains map[ResourceName]DrainTarget `json:"drains,omitempty"`
	// Generated holds the last values of the variables that the rack has generated for the app, also if Env lacks them.
	Generated map[string]string `json:"generated,omitempty"`
	// Logins holds the logins that manifests have given to resources, also to those that this one does not have.
	Logins map[ServiceName]DatabaseLogin `json:"logins,omitempty"`
	// Placeholders is set if texts have parts of resources that only the start of a process can tell.
	Placeholders bool `json:"placeholders,omitempty"`
	// References has the variables that refer to shared values, as they were set. Env has these values.
	References map[string]string `json:"references,omitempty"`
	// Replaced has the variables that only this release has as they are in Env: those of a developer's session, and the
	// mailboxes of a clone. Each has the value that was set; nil for none.
	Replaced map[string]*string `json:"replaced,omitempty"`
	// Mailless has what is different if all mail goes to the mailboxes; nil if it does so anyway. See WithoutMail.
	Mailless *ReleaseSecrets `json:"mailless,omitempty"`
}

// Written returns the environment as it was set: with references in the place of shared values.
func (s *ReleaseSecrets) Written() map[string]string {
	env := maps.Clone(s.Env)
	for name, value := range s.Replaced {
		delete(env, name)
		if value != nil {
			env[name] = *value
		}
	}
	maps.Copy(env, s.References)
	return env
}

// WithoutMail returns the secrets for a process whose mail must reach nobody.
func (s ReleaseSecrets) WithoutMail() ReleaseSecrets {
	if s.Mailless != nil {
		s.Env, s.Configs = overlaid(s.Env, s.Mailless.Env), overlaid(s.Configs, s.Mailless.Configs)
		s.Services = overlaid(s.Services, s.Mailless.Services)
	}
	return s
}

func overlaid[K comparable, V any](below, above map[K]V) map[K]V {
	all := make(map[K]V, len(below))
	maps.Copy(all, below)
	maps.Copy(all, above)
	return all
}

// ServiceSecrets is the part of a service that may carry environment values.
type ServiceSecrets struct {
	Env     map[string]string `json:"env,omitempty"`
	Command []string          `json:"command,omitempty"`
	// Hooks holds the commands that run once in a deployment.
	Hooks map[Hook][]string `json:"hooks,omitempty"`
	// Moments holds the commands that run in addition to the main one, in each copy.
	Moments map[Moment][]string `json:"moments,omitempty"`
}
