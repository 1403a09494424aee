package api

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

// ProcessReport is what an agent reports about a process. The rack keeps Seen with the service, since few processes
// have it.
type ProcessReport struct {
	ProcessStatus
	Seen *Seen `json:"seen,omitzero" since:"13"`
	// Pulls are the images that a build took from registries. The rack keeps them with the build.
	Pulls []Pull `json:"pulls,omitempty" since:"14"`
}

// Seen is what a node has noticed about a copy of a service.
type Seen struct {
	// NotHTTP means that its port accepts connections, and does not speak HTTP.
	NotHTTP bool `json:"not_http,omitzero" since:"13"`
	// Web is another port on which it speaks HTTP, while its own is closed or it has none; 0 for none.
	Web int `json:"web,omitzero" since:"13"`
	// Strays are the data that it has written outside its volumes.
	Strays []Stray `json:"strays,omitempty" since:"13"`
	// KeptUnder is the app name under which its node keeps the strays; "" unless the app has been renamed since.
	KeptUnder AppName `json:"kept_under,omitzero" since:"14"`
	// Crowd is nil unless it is a database or a pooler that has no connections left.
	Crowd *Crowd `json:"crowd,omitzero" since:"13"`
	// Full is nil unless it is a Redis or Valkey server that has no memory left for writes.
	Full *FullMemory `json:"full,omitzero" since:"14"`
	// Conflicts are warnings about the files in its volumes that both the app and the source have changed.
	Conflicts []string `json:"conflicts,omitempty" since:"14"`
	// Inherited says whether it uses its inherited volumes; "" if it has none.
	Inherited VolumeUse `json:"inherited,omitzero" since:"16"`
	// Refused are the files of earlier copies that its volumes could not take.
	Refused []RefusedFiles `json:"refused,omitempty" since:"16"`
}

// RefusedFiles are the files that a process left for a volume which has other files with the same names.
type RefusedFiles struct {
	Process ProcessID `json:"process,omitzero" since:"16"`
	Files   Stray     `json:"files,omitzero" since:"16"`
}

// FullMemory describes a Redis or Valkey server that has reached its memory limit and cannot evict keys.
type FullMemory struct {
	Since time.Time `json:"since,omitzero" since:"14"`
	// Measured is when the node read Memory.
	Measured time.Time  `json:"measured,omitzero" since:"14"`
	Memory   DataMemory `json:"memory,omitzero" since:"14"`
}

// Crowd says who has the connections of a database that is full.
type Crowd struct {
	Since time.Time `json:"since,omitzero" since:"13"`
	Used  int       `json:"used,omitzero" since:"13"`
	Max   int       `json:"max,omitzero" since:"13"`
	// Holders are the addresses with the most connections, the largest first.
	Holders []Holder `json:"holders,omitempty" since:"13"`
}

// Holder is an address that has connections to a database.
type Holder struct {
	Addr        string `json:"addr,omitzero" since:"13"`
	Connections int    `json:"connections,omitzero" since:"13"`
}

// IsZero reports whether nothing was noticed. s may be nil.
func (s *Seen) IsZero() bool {
	return s == nil || !s.NotHTTP && s.Web == 0 && len(s.Strays)+len(s.Conflicts) == 0 && s.Crowd == nil &&
		s.Full == nil && s.Inherited == "" && len(s.Refused) == 0
}

// AllStrays returns the strays. s may be nil.
func (s *Seen) AllStrays() []Stray {
	if s == nil {
		return nil
	}
	return s.Strays
}

// WroteBelow reports whether there are strays in a directory. s may be nil.
func (s *Seen) WroteBelow(dir string) bool {
	return slices.ContainsFunc(s.AllStrays(), func(one Stray) bool { return strings.HasPrefix(one.Path+"/", dir+"/") })
}

// StraysKept is how long a node keeps the strays of a process that has ended. If its disk is nearly full, it keeps them
// only for StraysKeptMin.
const StraysKept, StraysKeptMin = KeptDeleted, 24 * time.Hour

// StraysMax limits the strays of one process.
const StraysMax = 8

// Stray is a SQLite database, a directory of uploads or a VOLUME of the image that no volume keeps.
type Stray struct {
	// Path is where the process has it.
	Path   string `json:"path,omitempty" since:"13"`
	SQLite bool   `json:"sqlite,omitzero" since:"13"`
	Files  int    `json:"files,omitzero" since:"13"`
	Size   Bytes  `json:"size,omitzero" since:"13"`
	// Beside means that a database lies among files of the image, which a volume at its place would hide from updates.
	Beside bool `json:"beside,omitzero" since:"13"`
	// Lost says why the node has not kept it at the end of the process; "" if it has, or the process runs.
	Lost string `json:"lost,omitempty" since:"13"`
}

// String names it in a sentence.
func (s Stray) String() string {
	if s.SQLite {
		return fmt.Sprintf("the SQLite database %s (%s)", s.Path, s.Size)
	}
	return fmt.Sprintf("files in %s (%s)", s.Path, s.Size)
}

// StrayHome is the volume that is advised for a database which cannot have one at its place.
const StrayHome = "/data"

// Home returns where a volume for it belongs.
func (s Stray) Home() string {
	switch {
	case s.Beside:
		return StrayHome
	case s.SQLite:
		return path.Dir(s.Path)
	}
	return s.Path
}

// StrayAdvice says what to write into the manifest so that strays are kept from now on; "" if it has the volumes.
func StrayAdvice(spec *ServiceSpec, strays []Stray) string {
	var entries, moves []string
	for _, s := range strays {
		if _, _, kept := spec.VolumeAt(s.Path); kept {
			continue
		}
		if s.Beside {
			moves = append(moves, ", and let the app open "+path.Join(StrayHome, path.Base(s.Path)))
		}
		if _, _, kept := spec.VolumeAt(s.Home()); !kept {
			entries = append(entries, fmt.Sprintf("%q", spec.strayEntry(s.Home())))
		}
	}
	if len(entries) == 0 {
		return ""
	}
	slices.Sort(entries)
	return fmt.Sprintf("Add this to service %s and deploy%s: volumes: [%s]", spec.Name, strings.Join(moves, ""),
		strings.Join(slices.Compact(entries), ", "))
}

// strayEntry returns the entry under volumes for a path. A Compose file would have to declare a name.
func (s *ServiceSpec) strayEntry(at string) string {
	name := strings.Trim(strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower(at)), "-")
	if s.Docker != "" || name == "" || len(name) > NameMax {
		return at
	}
	return name + ":" + at
}

// VolumeAt returns the kept volume of a service that has a path, and the path in that volume.
func (s *ServiceSpec) VolumeAt(at string) (found Volume, inside string, ok bool) {
	for _, v := range s.Volumes {
		if v.Kept() && strings.HasPrefix(at+"/", v.Path+"/") && len(v.Path) > len(found.Path) {
			found, inside, ok = v, path.Join(v.Sub, strings.TrimPrefix(at, v.Path)), true
		}
	}
	return found, strings.TrimPrefix(inside, "/"), ok
}

// RescueCommand returns the command that moves the strays of a process into the volumes of its service.
func RescueCommand(app AppName, service ServiceName, id ProcessID) string {
	return fmt.Sprintf("slipway backups restore %s %s -a %s", service, id, app)
}

// PortAdvice says what is wrong with the port of a service, and what to change; "" if nothing is. s may be nil.
func (s *Seen) PortAdvice(spec *ServiceSpec) (wrong, advice string) {
	switch port := spec.Port.Number; {
	case s == nil:
	case s.NotHTTP && spec.Routed():
		wrong = fmt.Sprintf("port %d of %s does not speak HTTP, so its URL answers with 502", port, spec.Name)
		advice = fmt.Sprintf("Publish it under balancers instead, or write port: https:%d or grpc:%[1]d", port)
		if spec.Docker != "" {
			advice = "Write the port in its long form, with app_protocol: tcp, https or grpc"
		}
	case s.Web != 0 && spec.Routed():
		wrong = fmt.Sprintf("%s speaks HTTP on port %d, and its URL leads to port %d, which is closed", spec.Name, s.Web, port)
		advice = fmt.Sprintf("Give it the port %d, and deploy", s.Web)
	}
	return wrong, advice
}
