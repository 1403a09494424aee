package api

import (
	"fmt"
	"net/url"
	"strings"
)

// ResourceInfo describes a backing service of an app.
type ResourceInfo struct {
	Name ResourceName `json:"name"`
	Type string       `json:"type"`
	// Status is running, starting, upgrading, deleting, elsewhere (the environment has its URL), unsupported (the rack
	// cannot run this type), lost (somebody has deleted it at AWS), or detached (it is no longer in the manifest,
	// and its data are kept).
	Status string `json:"status"`
	// Place is where it is; "" if neither the rack nor AWS holds it for the app. Written is its type in the manifest, if
	// that is another one.
	Place   Place  `json:"place,omitempty"`
	Written string `json:"written,omitempty"`
	// URL is the URL for services; "" for callers who may not see environments.
	URL string `json:"url,omitempty"`
	// HiddenBy is the app's variable that services get instead of URL; "" if the app does not set it.
	HiddenBy string `json:"hidden_by,omitempty"`
	// ReadURL leads to the standbys; "" like URL, and for a database without them.
	ReadURL string `json:"read_url,omitempty"`
	// Copies describes the standbys; nil for a resource that has none and should have none.
	Copies *CopiesInfo `json:"copies,omitempty"`
	// Service, Image, Process and Node describe what the rack runs for the resource; "" if it runs elsewhere.
	Service ServiceName `json:"service,omitempty"`
	Image   string      `json:"image,omitempty"`
	Port    int         `json:"port,omitempty"`
	Process ProcessID   `json:"process,omitempty"`
	Node    string      `json:"node,omitempty"`
	// Version is the exact version of the server in Image, such as 17.6; "" if the image does not state it.
	Version string `json:"version,omitempty"`
	// AWS is the name that the resource has there; "" if AWS does not hold it. Sessions reach it through the service
	// Client.
	AWS    string      `json:"aws,omitempty"`
	Client ServiceName `json:"client,omitempty"`
	// Backup is the newest backup that has ended; nil for none.
	Backup *Backup `json:"backup,omitempty"`
	// Archive is set if it was requested, and the resource has one.
	Archive *Archive `json:"archive,omitempty"`
	// Waiting says why it does not run.
	Waiting string `json:"waiting,omitempty"`
	// Password is the last change of its password; nil for none.
	Password *Password `json:"password,omitempty"`
	// Killed says that the kernel has killed a part of its process for lack of memory, and when; "" if it has not.
	Killed string `json:"killed,omitempty"`
	// Apps lists the apps that use the resource, if it is a shared one.
	Apps []AppName `json:"apps,omitempty"`
	// PoolSize is how many connections each copy of its pooler may open; 0 if it has no pooler.
	PoolSize int `json:"pool_size,omitempty"`
	// Usage is set if it was requested and the resource runs.
	Usage *ResourceUsage `json:"usage,omitempty"`
	// Console, Export and Import are commands to run in its process, or for one at AWS in its Client: an interactive
	// console, and writing and reading all of its data. They are empty for types that do not support them. A database
	// in the rack refuses Import, and takes dumps in a session of the kind "import".
	Console []string `json:"console,omitempty"`
	Export  []string `json:"export,omitempty"`
	Import  []string `json:"import,omitempty"`
	// Connections is a command that prints the number of connections, a space, and the maximum.
	Connections []string `json:"connections,omitempty"`
	// Activity is a command that prints what ParseActivity reads. End is one that ends the session whose ID it reads.
	Activity []string `json:"activity,omitempty"`
	End      []string `json:"end,omitempty"`
	// Losses is a command that prints what a switch to a standby would lose, one sentence in each line.
	Losses []string `json:"losses,omitempty"`
	// Problem says why a resource that runs does not serve its clients; "" if nothing is known.
	Problem string `json:"problem,omitempty"`
}

// ResourceUsage is what a backing service uses, with the limits. What could not be measured is 0.
type ResourceUsage struct {
	// Disk is the size of its data. DiskReserved is what the node reserves for them, and DiskLimit the size at which
	// the file system refuses writes; 0 for none.
	Disk         Bytes `json:"disk"`
	DiskReserved Bytes `json:"disk_reserved,omitempty"`
	DiskLimit    Bytes `json:"disk_limit,omitempty"`
	Memory       Bytes `json:"memory"`
	MemoryMax    Bytes `json:"memory_max"`
	// Connections does not include the one that measures.
	Connections    int `json:"connections"`
	ConnectionsMax int `json:"connections_max"`
	// Poolers and DataMemory are the limits that apps reach before ConnectionsMax and MemoryMax; see Activity.
	Poolers    []PoolerUsage `json:"poolers,omitempty"`
	DataMemory *DataMemory   `json:"data_memory,omitempty"`
	// Problem says why a part is not known.
	Problem string `json:"problem,omitempty"`
}

// URLOf returns the URL for all apps of the rack, if the resource belongs to app. URL works only for the services of
// app.
func (r *ResourceInfo) URLOf(app AppName) string {
	u, err := url.Parse(r.URL)
	if err != nil || r.Service == "" || u.Host == "" {
		return r.URL
	}
	u.Host = fmt.Sprintf("%s.%s:%d", r.Service, app, r.Port)
	return u.String()
}

// LeadsTo reports whether an environment value is a URL of a service, by a name that all apps can resolve: web.shop,
// or web.shop.rack.local.
func LeadsTo(value string, k ServiceKey) bool {
	u, err := url.Parse(value)
	return err == nil && strings.HasPrefix(u.Hostname()+".", string(k.Service)+"."+string(k.App)+".")
}
