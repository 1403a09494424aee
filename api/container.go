package api

import "slices"

// File is a file or a directory in the container of a process. Its content may be secret, and is in ReleaseSecrets or
// in an image instead. Either Config or Secret is set.
type File struct {
	// Path is the absolute path in the container.
	Path string `json:"path,omitempty" since:"5"`
	// Config is the ID of a config of the manifest. Every user in the container may read it.
	Config string `json:"config,omitempty" since:"5"`
	// Secret is a variable of the app's environment. Only the user that the process runs as may read it.
	Secret string `json:"secret,omitempty" since:"5"`
	// Image is the digest of the image with the content, if Config is a file or a directory of the source. Its only layer
	// has them in the form of package configs.
	Image string `json:"image,omitzero" since:"12"`
	// Writable gives each process a copy that it can change, and that is not kept.
	Writable bool `json:"writable,omitzero" since:"12"`
	// Executable is for a text. An Image has modes of its own.
	Executable bool `json:"executable,omitzero" since:"12"`
}

// Mount is a directory in a container that the rack does not keep: an empty one that is deleted with the process, or
// one of an NFS server.
type Mount struct {
	// ID identifies the directory among those of the process. The init container gets the same directory by the same
	// ID.
	ID string `json:"id,omitempty" since:"5"`
	// Path is the absolute path in the container.
	Path string `json:"path,omitempty" since:"5"`
	// Memory keeps the directory in memory, limited by Size.
	Memory bool  `json:"memory,omitempty" since:"5"`
	Size   Bytes `json:"size,omitempty" since:"5"`
	// Share is a directory of an NFS server, "HOST:/DIRECTORY"; "" for an empty directory.
	Share    string `json:"share,omitempty" since:"5"`
	ReadOnly bool   `json:"read_only,omitempty" since:"5"`
	// Volume gives an init container a volume of its service instead: the one whose Path this is.
	Volume string `json:"volume,omitzero" since:"15"`
}

// InitContainer prepares each copy of a service before it starts. Its command is in ServiceSecrets.Moments.
type InitContainer struct {
	// Image is the image as the manifest names it; "" means that of the service.
	Image  string  `json:"image,omitempty" since:"5"`
	Files  []File  `json:"files,omitempty" since:"5"`
	Mounts []Mount `json:"mounts,omitempty" since:"5"`
}

// MountsVolumes reports whether an init container mounts volumes of its service. c may be nil.
func (c *InitContainer) MountsVolumes() bool {
	return c != nil && slices.ContainsFunc(c.Mounts, func(m Mount) bool { return m.Volume != "" })
}

// InitImage returns the name of an init container's image among the images of a build. No service can have such a
// name.
func InitImage(service ServiceName) ServiceName { return service + "_init" }

// ClientImage ends the name, among the images of a build, of an image with the client programs of a resource that runs
// elsewhere: "resource-db_client". A build also succeeds without it. No service can have such a name.
const ClientImage = "_client"

// Moment is a point in the life of a copy at which an additional command runs, by its name in the manifest.
type Moment string

// The moments of a copy.
const (
	// MomentInit is before the main process starts. The command runs in its own container.
	MomentInit Moment = "init"
	// MomentPostStart is right after the main process starts.
	MomentPostStart Moment = "postStart"
	// MomentPreStop is before the main process is asked to stop.
	MomentPreStop Moment = "preStop"
	// MomentEntrypoint is the start of every process of the service: its command follows these words.
	MomentEntrypoint Moment = "entrypoint"
	// MomentHealth, MomentLiveness and MomentStartup are whenever that check is due.
	MomentHealth   Moment = "health"
	MomentLiveness Moment = "liveness"
	MomentStartup  Moment = "startupProbe"
)

// FilesOf returns the contents of a service's files: configs by ID, and secrets by variable. Files without content in
// the release are left out.
func (r *ReleaseSecrets) FilesOf(s *ServiceSpec) (configs, secrets map[string]string) {
	files := s.Files
	if s.InitContainer != nil {
		files = append(files[:len(files):len(files)], s.InitContainer.Files...)
	}
	for _, f := range files {
		configs = pick(configs, f.Config, r.Configs)
		secrets = pick(secrets, f.Secret, r.Services[s.Name].Env, r.Env)
	}
	return configs, secrets
}

// pick copies the value of name from the first map that has it. It creates the target map if necessary.
func pick(into map[string]string, name string, from ...map[string]string) map[string]string {
	for _, m := range from {
		if text, ok := m[name]; ok {
			if into == nil {
				into = map[string]string{}
			}
			into[name] = text
			break
		}
	}
	return into
}

// WithSecretsOf returns the assignment with its secret parts replaced by those of another one.
func (a Assignment) WithSecretsOf(o *Assignment) Assignment {
	a.Env, a.Command, a.Configs, a.Secrets, a.Moments = o.Env, o.Command, o.Configs, o.Secrets, o.Moments
	return a
}
