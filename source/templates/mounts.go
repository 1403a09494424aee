package templates

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/engines"
)

// mount is an entry under volumes.
type mount struct {
	source, target string
	readOnly       bool
}

// mountOf reads an entry in either form. Variables have their values, or else their defaults.
func (p *project) mountOf(item *node) (m mount) {
	value := func(n *node) string {
		return replaceVariables(n.String(), 0, func(v variable) string {
			if v.name == "PWD" {
				return "."
			}
			return cmp.Or(p.Env[v.name], v.operand, "./"+v.name)
		})
	}
	if !item.is(yaml.ScalarNode) {
		return mount{value(item.get("source")), value(item.get("target")), item.get("read_only").String() == "true"}
	}
	parts := strings.Split(value(item), ":")
	if len(parts) == 1 {
		return mount{target: parts[0]}
	}
	return mount{parts[0], parts[1], len(parts) > 2 && slices.Contains(strings.Split(parts[2], ","), "ro")}
}

var (
	// timeZone matches what files mount to get the time of the host.
	timeZone = pattern.New(`^/etc/(localtime|timezone)$`)
	// commonDevice matches the devices that every container has anyway.
	commonDevice = pattern.New(`^/dev/(u?random|null|zero|shm)$`)
	// ofSystem matches the paths that a host has of its own. Others are only a place for data.
	ofSystem    = pattern.New(`^/(proc|sys|dev|run|etc|lib|usr|boot|var/(run|log|lib/docker))(/|$)|^/(var|tmp|home|root)?$`)
	notInVolume = pattern.New(`[^A-Za-z0-9_.-]+`)
	oneFile     = pattern.New(`(?i)\.(conf|cfg|cnf|ini|ya?ml|json|toml|xml|sh|sql|py|php|js|env|pem|crt|key|db|sqlite3?)$`)
)

// mounts turns each mount of a service into the files that the template brings there, or else into a named volume.
// It leaves the mounts that a template may not have as they are, and returns an error for each.
func (p *project) mounts(name string, s *node) (refused []error) {
	listed := s.get("volumes").items()
	s.remove("volumes")
	for _, item := range listed {
		m := p.mountOf(item)
		source := path.Clean(m.source)
		isPath := strings.ContainsAny(m.source, "/~") || m.source == "."
		refuse := func(format string, args ...any) {
			refused = append(refused, fmt.Errorf(format, args...))
			s.add("volumes", item)
		}
		switch {
		case timeZone.MatchString(m.target), commonDevice.MatchString(source) && commonDevice.MatchString(m.target):
		case m.source == "" || item.get("subpath") != nil:
			s.add("volumes", item)
		case p.mountFiles(s, source, m):
			if p.mayAddFiles(s, source, m) {
				p.mountVolume(s, source, m)
			}
		case strings.HasSuffix(source, "docker.sock") || strings.HasSuffix(m.target, "docker.sock"):
			refuse("service %.60s wants the Docker socket", name)
		case ofSystem.MatchString(source):
			refuse("service %.60s wants %.100s of the host", name, source)
		case isPath && oneFile.MatchString(m.target):
			refuse("service %.60s mounts the file %.100s, which the template does not bring", name, m.source)
		default:
			p.mountVolume(s, source, m)
		}
	}
	return refused
}

// mountVolume mounts a named volume in place of source.
func (p *project) mountVolume(s *node, source string, m mount) {
	volume := strings.Trim(notInVolume.ReplaceAllString(strings.TrimPrefix(source, dokployFiles), "-"), "-._")
	volume = cmp.Or(volume, "files")
	p.root.need("volumes", yaml.MappingNode).set(volume, table()) // without a driver, which could name the host
	s.add("volumes", text(escape(volume+":"+m.target)+map[bool]string{true: ":ro"}[m.readOnly]))
}

// mayAddFiles reports whether a service may store its own files beside those of the template. A known database writes
// only to its data directory, and another volume would keep it from becoming a resource.
func (p *project) mayAddFiles(s *node, source string, m mount) bool {
	_, isFile := p.files[source]
	_, isDatabase := engines.ByImage(s.get("image").String())
	return !m.readOnly && !isFile && !isDatabase
}

// mountFiles mounts the files that the template has at or below a path, and reports whether there are any.
func (p *project) mountFiles(s *node, source string, m mount) (found bool) {
	for i, name := range slices.Sorted(maps.Keys(p.files)) {
		below, inside := strings.CutPrefix(name+"/", source+"/")
		if !inside {
			continue
		}
		id := fmt.Sprintf("%.40s-%d", strings.Trim(notInVolume.ReplaceAllString(path.Base(name), "-"), "-."), i+1)
		p.root.need("configs", yaml.MappingNode).set(id, table("content", cmp.Or(p.files[name], "\n")))
		use, mode := table("source", id, "target", escape(path.Join(m.target, below))), 0o444
		if strings.HasPrefix(p.files[name], "#!") || strings.HasSuffix(name, ".sh") {
			mode |= 0o111
		}
		if !m.readOnly {
			mode |= 0o200
		}
		use.set("mode", plain(fmt.Sprintf("0o%o", mode)))
		s.add("configs", use)
		found = true
	}
	return found
}

// refusal returns what a service wants of the host, or of a source; nil for nothing.
func refusal(name string, s *node) error {
	wants := func(what string) error { return fmt.Errorf("service %.60s wants %s", name, what) }
	for _, key := range []string{"network_mode", "pid", "ipc", "uts", "cgroup", "userns_mode"} {
		if s.get(key).String() == "host" {
			return wants(key + ": host")
		}
	}
	var spec api.ServiceSpec
	for _, capability := range s.get("cap_add").items() {
		if one := strings.TrimPrefix(strings.ToUpper(capability.String()), "CAP_"); one != "NET_RAW" && one != "MKNOD" {
			spec.Security.CapabilitiesAdd = append(spec.Security.CapabilitiesAdd, one) // these two are left out anyway
		}
	}
	spec.Privileged = s.get("privileged") != nil && s.get("privileged").String() != "false"
	switch privileges := spec.Privileges(); {
	case len(privileges) > 0 || strings.Contains(strings.Join(spec.Security.CapabilitiesAdd, ""), "$"):
		return wants(fmt.Sprintf("privileges on its node: %.100s", strings.Join(privileges, " and ")))
	case len(s.get("devices").items()) > 0:
		return wants("devices of the host")
	case s.get("extends").get("file") != nil:
		return wants("another file")
	case s.get("build") != nil && s.get("image") == nil:
		return wants("to be built from a source")
	}
	s.remove("build")
	return nil
}
