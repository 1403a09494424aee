package shapes

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"slipway/api"
)

// These types have the format that clients of Convox expect.

// Version is the version of Convox that the rack reports. Clients of v2 compare it as text with dates of Convox
// releases, such as "20190111211123", and use older protocols with older racks. Clients of v3 compare numbers, and
// disable commands for racks before 3.24.6.
const Version = "3.24.9"

// System describes the rack.
type System struct {
	Count      int               `json:"count"` // number of nodes
	Domain     string            `json:"domain"`
	Name       string            `json:"name"`
	Outputs    map[string]string `json:"outputs"`
	Parameters map[string]string `json:"parameters"`
	Provider   string            `json:"provider"`
	RackDomain string            `json:"rack-domain"` // the host of this API
	Region     string            `json:"region"`
	Status     string            `json:"status"`
	Type       string            `json:"type"`
	Version    string            `json:"version"`
}

// RackName is an entry in the list of racks.
type RackName struct {
	Name   string `json:"name"`
	Status string `json:"status"`
}

// Capacity is the capacity of the nodes, and how much of it is reserved.
type Capacity struct {
	ClusterCPU    int64 `json:"cluster-cpu"`    // 1000 is one core
	ClusterMemory int64 `json:"cluster-memory"` // MB
	ProcessCount  int64 `json:"process-count"`
	ProcessCPU    int64 `json:"process-cpu"`
	ProcessMemory int64 `json:"process-memory"`
}

// JWT is a token for the API.
type JWT struct {
	Token string `json:"token"`
}

// App describes an app.
type App struct {
	Generation string            `json:"generation"`
	Locked     bool              `json:"locked"`
	Name       string            `json:"name"`
	Release    string            `json:"release"`
	Router     string            `json:"router"`
	Status     string            `json:"status"`
	Parameters map[string]string `json:"parameters"`
}

// AppOf converts an app.
func AppOf(a api.AppInfo) App {
	return App{Generation: "3", Locked: a.Locked, Name: string(a.Name), Release: string(a.Release),
		Status: appStatus(a.Status), Parameters: map[string]string{}}
}

// appStatus converts the status of an app. Clients wait for "running", which is also the status in Convox before the
// first deployment and after a failed one.
func appStatus(s string) string {
	switch s {
	case "created", "building", "failed", "stopped":
		return "running"
	case "renaming":
		return "updating"
	case "rolling-back":
		return "rollback"
	}
	return s
}

// Build describes a build.
type Build struct {
	ID          string    `json:"id"`
	App         string    `json:"app"`
	Description string    `json:"description"`
	Entrypoint  string    `json:"entrypoint"`
	GitSHA      string    `json:"git-sha"`
	Logs        string    `json:"logs"`
	Manifest    string    `json:"manifest"`
	Process     string    `json:"process"`
	Release     string    `json:"release"`
	Reason      string    `json:"reason"`
	Repository  string    `json:"repository"`
	Status      string    `json:"status"`
	Started     time.Time `json:"started"`
	Ended       time.Time `json:"ended"`
}

// BuildOf converts a build.
func BuildOf(name api.AppName, b api.BuildInfo) Build {
	out := Build{
		ID: string(b.ID), App: string(name), Description: b.Description, GitSHA: b.GitSHA, Process: string(b.Process),
		Release: string(b.Release), Reason: b.Failure, Repository: string(name), Status: string(b.Status),
		Started: b.Started, Ended: b.Ended,
	}
	if out.Started.IsZero() {
		out.Started = b.Created
	}
	// For clients, any other status means that the build has ended, and then they need its release.
	if b.Status == api.BuildCreated || b.Status == api.BuildComplete && b.Release == "" {
		out.Status = string(api.BuildRunning)
	}
	return out
}

// Release describes a release.
type Release struct {
	ID          string    `json:"id"`
	App         string    `json:"app"`
	Build       string    `json:"build"`
	Env         string    `json:"env"` // one NAME=value per line
	Manifest    string    `json:"manifest"`
	Description string    `json:"description"`
	Created     time.Time `json:"created"`
}

// ReleaseOf converts a release.
func ReleaseOf(name api.AppName, r api.ReleaseInfo) Release {
	return Release{ID: string(r.ID), App: string(name), Build: string(r.Build), Manifest: r.Manifest,
		Description: r.Description, Created: r.Created}
}

// Process describes a process.
type Process struct {
	ID       string    `json:"id"`
	App      string    `json:"app"`
	Command  string    `json:"command"`
	CPU      float64   `json:"cpu"`
	ExitCode *int      `json:"exit-code,omitempty"`
	Host     string    `json:"host"`
	Image    string    `json:"image"`
	Instance string    `json:"instance"` // the node
	Memory   float64   `json:"memory"`
	Name     string    `json:"name"` // the service
	Ports    []string  `json:"ports"`
	Release  string    `json:"release"`
	Service  string    `json:"service"`
	Started  time.Time `json:"started"`
	Status   string    `json:"status"`
}

// ProcessOf converts a process.
func ProcessOf(p api.ProcessInfo) Process {
	started := p.Started
	if started.IsZero() {
		started = p.Created
	}
	return Process{
		ID: ProcessID(p.Service, p.ID), App: string(p.App), Command: p.Command, Host: p.Addr, Instance: p.Node,
		Name: string(p.Service), Ports: []string{},
		Release: string(p.Release), Service: string(p.Service), Started: started, Status: processStatus(p.Status),
		ExitCode: exitCode(p),
	}
}

// exitCode returns the exit code of a process, or nil if it has none. Many programs exit with 0 when they are told to
// stop, which a script must not take for success.
func exitCode(p api.ProcessInfo) *int {
	if p.Exit != nil && *p.Exit == 0 && p.Status != "complete" {
		return nil
	}
	return p.Exit
}

// ProcessID returns the ID of a process for clients of Convox. It begins with the service, because scripts search
// lists for "web-".
func ProcessID(service api.ServiceName, id api.ProcessID) string {
	if service == "" {
		return string(id)
	}
	return string(service) + "-" + string(id)
}

var longID = regexp.MustCompile(`^[a-z0-9-]+-(p[a-z]{10})$`)

// BareID returns the rack's own ID for a result of ProcessID. It returns other texts unchanged.
func BareID(text string) api.ProcessID {
	if m := longID.FindStringSubmatch(text); m != nil {
		return api.ProcessID(m[1])
	}
	return api.ProcessID(text)
}

// processStatus converts the status of a process. Clients wait for "running".
func processStatus(s string) string {
	switch s {
	case "assigned":
		return "pending"
	case "pulling":
		return "starting"
	case "exited", "stopped":
		return "complete"
	case "lost":
		return "failed"
	}
	return s
}

// Service describes a service.
type Service struct {
	Count  int           `json:"count"`
	CPU    int           `json:"cpu"` // 1000 is one core
	Domain string        `json:"domain"`
	Memory int           `json:"memory"` // MB
	Name   string        `json:"name"`
	Nlb    []string      `json:"nlb"`
	Ports  []servicePort `json:"ports"`
	// Min, Max and Autoscale are left out unless the load decides on the count.
	Min       *int       `json:"min,omitempty"`
	Max       *int       `json:"max,omitempty"`
	Autoscale *autoscale `json:"autoscale,omitempty"`
}

type autoscale struct {
	Enabled bool `json:"enabled"`
	CPU     int  `json:"cpu-threshold,omitempty"`   // percent
	Memory  int  `json:"mem-threshold,omitempty"`   // percent
	Others  int  `json:"custom-triggers,omitempty"` // number of other targets
}

// autoscaleOf converts the targets of a service. One that only sleeps has none.
func autoscaleOf(t *api.ScaleTargets) *autoscale {
	if t == nil {
		return &autoscale{Enabled: true}
	}
	out := &autoscale{Enabled: true, CPU: t.CPU, Memory: t.Memory, Others: min(t.Requests, 1) + min(t.Latency, 1)}
	if t.Queries != nil {
		out.Others += len(*t.Queries)
	}
	return out
}

type servicePort struct {
	Balancer    int    `json:"balancer"`
	Certificate string `json:"certificate"`
	Container   int    `json:"container"`
}

// ServiceOf converts a service. If it can be reached only inside the rack, it gets its internal host name and port.
func ServiceOf(s api.ServiceInfo, app api.AppName, rack string) Service {
	out := Service{
		Count: s.Count, CPU: int(s.CPU), Domain: s.Domain, Memory: int(s.Memory / api.MiB), Name: string(s.Name),
		Nlb: []string{}, Ports: []servicePort{},
	}
	if s.Max > 0 && (s.Override == nil || s.Override.Count == nil) {
		out.Min, out.Max, out.Autoscale = &s.Min, &s.Max, autoscaleOf(s.Targets)
	}
	if s.Domain == "" && len(s.Ports) > 0 {
		out.Domain = fmt.Sprintf("%s.%s.%s.local", s.Name, app, rack)
	}
	for _, text := range s.Ports { // "443:3000", or "3000" if only inside the rack
		outside, inside, routed := strings.Cut(text, ":")
		if !routed {
			inside = outside
		}
		var p servicePort
		p.Balancer, _ = strconv.Atoi(outside)
		p.Container, _ = strconv.Atoi(inside)
		if p.Balancer == tlsPort(&s) {
			p.Certificate = s.Certificate
		}
		out.Ports = append(out.Ports, p)
	}
	return out
}

// Instance describes a node.
type Instance struct {
	Agent             bool      `json:"agent"`
	CPU               float64   `json:"cpu"` // reserved part, 0 to 1
	CPUCapacity       float64   `json:"cpu-capacity"`
	CPUAllocatable    float64   `json:"cpu-allocatable"` // 1, because v3 clients divide CPU by it and v2 clients do not
	ID                string    `json:"id"`
	Memory            float64   `json:"memory"`             // reserved part, 0 to 1
	MemoryCapacity    float64   `json:"memory-capacity"`    // MB
	MemoryAllocatable float64   `json:"memory-allocatable"` // 1, like CPUAllocatable
	PrivateIP         string    `json:"private-ip"`
	Processes         int       `json:"processes"`
	PublicIP          string    `json:"public-ip"`
	Status            string    `json:"status"`
	Started           time.Time `json:"started"`
}

// InstanceOf converts a node.
func InstanceOf(i api.NodeInfo) Instance {
	n := &i.Node
	may := n.Available()
	out := Instance{
		Agent: n.Status == api.NodeReady, ID: n.Name, PrivateIP: n.Addr, Processes: len(i.Processes),
		Status: nodeStatus(n), Started: n.Since,
		CPUCapacity: float64(n.Capacity.CPU), CPUAllocatable: 1, MemoryCapacity: float64(n.Capacity.Memory / api.MiB),
		MemoryAllocatable: 1,
	}
	if n.Name == "" {
		out.ID = string(n.ID)
	}
	if may.CPU > 0 && may.Memory > 0 {
		out.CPU, out.Memory = float64(i.Used.CPU)/float64(may.CPU), float64(i.Used.Memory)/float64(may.Memory)
	}
	return out
}

// nodeStatus returns the status of a node in the terms of Convox.
func nodeStatus(n *api.Node) string {
	switch {
	case n.Status != api.NodeReady:
		return string(n.Status)
	case n.Draining:
		return "draining"
	case n.Cordoned:
		return "cordoned"
	}
	return "active"
}

// RackStatus converts the status of a rack. Clients wait for "running". The outputs have the exact status.
func RackStatus(s string) string {
	if s == "degraded" {
		return "running"
	}
	return s
}

// RoleOf returns the role of a token that a client of Convox asks for.
func RoleOf(text string) (string, error) {
	roles := map[string]string{
		"read": api.RoleViewer, "r": api.RoleViewer, "write": api.RoleDeployer, "rw": api.RoleDeployer,
		"admin": api.RoleAdmin, "rwa": api.RoleAdmin,
	}
	role, ok := roles[text]
	if !ok {
		return "", api.Errorf(api.CodeInvalid, "parameter role: %.80q is not read, write or admin", text)
	}
	return role, nil
}

// Registry is a login for a registry. It never has the password.
type Registry struct {
	Server   string `json:"server"`
	Username string `json:"username"`
	Password string `json:"password"` // always empty
}

// RegistryOf converts a registry.
func RegistryOf(r api.Registry) Registry { return Registry{Server: r.Server, Username: r.Username} }

// Certificate describes a certificate. Clients of v3 show "Ready" if Status is empty.
type Certificate struct {
	ID         string    `json:"id"`
	Domain     string    `json:"domain"`
	Domains    []string  `json:"domains"`
	Expiration time.Time `json:"expiration"`
	Status     string    `json:"status"`
}

// CertificateOf converts a certificate. Without one, the status says what is in the way.
func CertificateOf(c api.Certificate) Certificate {
	out := Certificate{ID: c.ID, Domain: c.Hosts[0], Domains: c.Hosts, Expiration: c.Until}
	if c.Until.IsZero() {
		out.Status = cmp.Or(c.Problem, "Pending")
	}
	return out
}

// Object has the URL of an uploaded file.
type Object struct {
	URL string `json:"url"`
}

// ConvertAll converts a list. The result is never nil, so that it is [] in JSON.
func ConvertAll[T, U any](list []T, translate func(T) U) []U {
	out := make([]U, 0, len(list))
	for _, v := range list {
		out = append(out, translate(v))
	}
	return out
}
