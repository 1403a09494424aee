package compose

import (
	"maps"
	"strings"

	"go.yaml.in/yaml/v3"
)

// memory has the decisions that must be the same at each deployment, whatever is on the disk then. It is part of the
// manifest. What a conversion does not need stays in it: a service may only be switched off by its profile.
type memory struct {
	// Volumes has the volume of each named volume, and of each path, which begins with a dot if it is in the source.
	// After a slash follows a directory in it.
	Volumes map[string]string `yaml:"volumes,omitempty"`
	// Files are the paths that are files of the release.
	Files []string `yaml:"files,omitempty"`
	// Databases has the type of the resource for each service with the image of a database, or staysService.
	Databases map[string]string `yaml:"databases,omitempty"`
	// EnvFiles has the variable of the app for each name in each file.
	EnvFiles map[string]map[string]string `yaml:"envFiles,omitempty"`
	// Secrets has the secrets by their names, and as $NAME the variables that only builds get as secrets.
	Secrets map[string]secretMemory `yaml:"secrets,omitempty"`
	// Synced says when the volume of each path receives the source's files.
	Synced map[string]syncMode `yaml:"synced,omitempty"`
	// TCP has the ports of each service that were found not to speak HTTP.
	TCP map[string][]uint32 `yaml:"tcp,omitempty"`
	// Closed means that the services that publish nothing get an empty allow list, see closeToOthers.
	Closed bool `yaml:"closed,omitempty"`
	// LocalURLs has the ports that version 0.6.0 gave a URL although only the host could reach them, by service. They
	// keep it. ListsLocalURLs is false in the manifests of that version.
	LocalURLs      map[string]uint32 `yaml:"localURLs,omitempty"`
	ListsLocalURLs bool              `yaml:"listsLocalURLs,omitempty"`
	// FollowsLabels means that Traefik's labels give services their URLs, see followLabels.
	FollowsLabels bool `yaml:"followsLabels,omitempty"`
	// BuildsGetVariables means that the app was built by version 0.6.0, which gave each build all of the app's variables.
	// Its Dockerfiles may rely on that.
	BuildsGetVariables bool `yaml:"buildsGetVariables,omitempty"`

	// The rest of the manifest has these: the port with a URL of each service, and which run once.
	urls map[string]string
	once map[string]bool
	// public is true for the services that have a URL or a balancer.
	public map[string]bool
	// hasVolumes is true for the services that may have data.
	hasVolumes map[string]bool
	// groups joins the services that share volumes, directly or through others.
	groups groups
}

// secretMemory is the variable that has a secret, and whether its file has a newline after that.
type secretMemory struct {
	Variable string `yaml:"variable"`
	Newline  bool   `yaml:"newline,omitempty"`
}

// memoryKey is the key of the memory in a manifest.
const memoryKey = "x-compose"

// recall reads the memory of a manifest. One that somebody wrote by hand has none.
func recall(manifest string) *memory {
	m := &memory{
		Volumes: map[string]string{}, Databases: map[string]string{}, EnvFiles: map[string]map[string]string{},
		Secrets: map[string]secretMemory{}, TCP: map[string][]uint32{}, Closed: manifest == "",
		urls: map[string]string{}, once: map[string]bool{}, hasVolumes: map[string]bool{},
		Synced: map[string]syncMode{}, groups: groups{}, public: map[string]bool{},
	}
	var doc map[string]yaml.Node
	if yaml.Unmarshal([]byte(manifest), &doc) != nil {
		return m
	}
	var read struct {
		memory `yaml:",inline"`
		// Seeds is how versions up to 0.6 listed the paths with syncOnce.
		Seeds []string `yaml:"seeds"`
	}
	if n, ok := doc[memoryKey]; !ok || n.Decode(&read) != nil {
		return m
	}
	m.Files, m.Closed = read.Files, read.Closed
	maps.Copy(m.TCP, read.TCP)
	m.LocalURLs, m.ListsLocalURLs = read.LocalURLs, read.ListsLocalURLs
	m.FollowsLabels, m.BuildsGetVariables = read.FollowsLabels, read.BuildsGetVariables
	var services map[string]struct {
		Build    map[string]yaml.Node
		Port     string
		Once     bool
		Internal bool
		Volumes  []yaml.Node
	}
	n := doc["services"]
	_ = n.Decode(&services) // it skips what x-slipway has given another form
	for name, s := range services {
		m.urls[name], m.once[name] = s.Port[strings.LastIndexByte(s.Port, ':')+1:], s.Once
		m.hasVolumes[name], m.public[name] = len(s.Volumes) > 0, s.Port != "" && !s.Internal
		m.BuildsGetVariables = m.BuildsGetVariables || s.Build != nil && !hasKey(s.Build, "appVariables")
		for _, entry := range s.Volumes {
			source, _, _ := strings.Cut(entry.Value, ":")
			m.groups.join(name, "/"+volumeName(source)) // no service has such a name
		}
	}
	var balancers map[string]struct{ Service string }
	n = doc["balancers"]
	_ = n.Decode(&balancers) // a manifest may have none
	for _, b := range balancers {
		m.public[b.Service] = true
	}
	for _, key := range read.Seeds {
		m.Synced[key] = syncOnce
	}
	maps.Copy(m.Synced, read.Synced)
	maps.Copy(m.Volumes, read.Volumes)
	maps.Copy(m.Databases, read.Databases)
	maps.Copy(m.Secrets, read.Secrets)
	for file, names := range read.EnvFiles {
		m.EnvFiles[file] = map[string]string{}
		maps.Copy(m.EnvFiles[file], names)
	}
	return m
}

// owns reports whether a variable of the app belongs to a secret, or to an env file other than the given one.
func (m *memory) owns(variable, except string) bool {
	for file, names := range m.EnvFiles {
		for _, as := range names {
			if as == variable && file != except {
				return true
			}
		}
	}
	for _, s := range m.Secrets {
		if s.Variable == variable {
			return true
		}
	}
	return false
}

// ownerOf returns the path or the Compose volume for which a volume was created; "" for none.
func (m *memory) ownerOf(volume string) string {
	for _, key := range sortedKeys(m.Volumes) { // a directory comes before what is in it
		if volumeName(m.Volumes[key]) == volume {
			return key
		}
	}
	return ""
}
