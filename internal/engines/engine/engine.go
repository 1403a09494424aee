// Package engine defines what a type of resource declares about itself. The package engines lists the types.
package engine

import (
	"fmt"
	"net/url"

	"slipway/api"
	"slipway/api/pattern"
)

// Engine describes a type of resource. Functions and patterns may be nil, unless an ability needs them.
type Engine struct {
	Type  string // in manifests, such as postgres
	Title string // for people, such as Postgres
	// Family is shared by the types that have the same clients and dumps: it is mysql for MariaDB.
	Family string
	// DefaultName is the name of a resource that is added without one.
	DefaultName api.ResourceName
	// Cache means that the server holds all its data in memory.
	Cache bool
	// FillsUp means that the server refuses writes at a memory limit of its own, which Tools.Memory shows.
	FillsUp bool

	Image string // without a tag
	// Version is the tag that a new resource gets, from the list in internal/upstream. Existing resources keep theirs.
	Version string
	// Images are the repositories that have the entrypoint and the tools of Image, including Image itself.
	Images []string
	// Official are the Images that also have its default command and settings.
	Official []string

	// These make up the URL. User is "" if there is only a password.
	Scheme, User, Database, Query string
	Port                          int
	NoPassword                    bool

	Data    string    // the data directory; "" if the type stores nothing
	Memory  api.Bytes // the default
	Options []string  // the options that act

	// Env and Command are stored in releases. Their results must never change, or the next deployment would restart the
	// database. New defaults belong in Tune. Without Command, the image's own command runs. memory is in MiB.
	Env     func(password string) map[string]string
	Command func(password string, memory int64) []string
	// Program begins the command if there is no Command and flags have to be added.
	Program string
	// ImageFlags returns the flags in an image's own command that must stay when the rack adds flags to Program.
	ImageFlags func(imageCommand []string, standbys bool) []string
	// KernelEnv returns the variables that the server needs on a version of Linux, such as 6.19.
	KernelEnv func(major, minor int) map[string]string
	// Tune adds defaults to the command of an Official image, and returns more variables. It is called at each start.
	Tune func(spec *api.ServiceSpec, command []string, memory int64) ([]string, map[string]string)
	// Statistics wraps the command of an Official image so that the server records its most expensive queries.
	Statistics func(command []string) []string
	// FirstFile returns a file that a server with these variables runs at its first start; "" for none.
	FirstFile func(env map[string]string) (api.File, string)
	// NeedsInit means that the server must not be the first process of its container.
	NeedsInit bool
	// Reserved matches the image's variables that would move the server or its data.
	Reserved *pattern.Pattern

	// Greeting is the health check. Without one, an open port is enough.
	Greeting *Greeting
	// Started is a command that must succeed once before the server counts as healthy.
	Started []string

	Flags     Flags
	Versions  Versions
	Detection Detection
	Abilities

	// Scripts returns the shell commands. Joining them takes a millisecond, so it should be a sync.OnceValue.
	Scripts func() Tools
	// Elsewhere returns the variables with which Console, Export and Import reach a server outside the rack.
	Elsewhere func(address *url.URL) map[string]string
}

// Tools returns the shell commands of the type. Its abilities say which of them exist.
func (e *Engine) Tools() Tools {
	if e.Scripts == nil {
		return Tools{}
	}
	return e.Scripts()
}

// Stores reports whether a resource of the type has a volume.
func (e *Engine) Stores() bool { return e.Data != "" }

// BuiltIn reports whether the rack brings the server itself. Its image has no shell, and users cannot replace it.
func (e *Engine) BuiltIn() bool { return e.Image == api.BoxImage }

// URL returns the URL at which services reach a resource with the default user and database.
func (e *Engine) URL(host, password string) string {
	return e.URLFor(host, Login{User: e.User, Password: password, Database: e.Database})
}

// URLFor is URL for any login.
func (e *Engine) URLFor(host string, l Login) string {
	u := url.URL{Scheme: e.Scheme, Host: fmt.Sprintf("%s:%d", host, e.Port), Path: l.Database, RawQuery: e.Query}
	switch {
	case e.NoPassword:
	case l.Password != "":
		u.User = url.UserPassword(l.User, l.Password)
	case l.User != "":
		u.User = url.User(l.User)
	}
	return u.String()
}

// Explicit returns a command to which flags can be appended.
func (e *Engine) Explicit(command []string) []string {
	if len(command) == 0 && e.Program != "" {
		return []string{e.Program}
	}
	return command
}

// CommonOptions returns the options that most types accept, followed by more.
func CommonOptions(more ...string) []string {
	return append([]string{
		"backups", "copies", "cpu", "durable", "history", "limit", "mem", "schedule", "settings", "storage", "version",
	}, more...)
}

// Flags describes the command line of a server.
type Flags struct {
	// Short maps flags of one letter to the settings that the rack relies on, such as -p to port.
	Short map[string]string
	// Setting is the flag of one letter that takes any NAME=VALUE, if there is one.
	Setting string
	// FileFirst means that the first argument may be a configuration file.
	FileFirst bool
}

// Versions says which images can use each other's data.
type Versions struct {
	// Variable has the version in the official image, such as PG_VERSION.
	Variable string
	// ReadsOlder means that a new major version can read the data of an older one.
	ReadsOlder bool
	// ReadsForks means that the servers of the Family can read each other's data.
	ReadsForks bool
	// SortsWithLibc means that indexes depend on the image's C library.
	SortsWithLibc bool
	// Major returns the numbers of a version that its data depends on. By default, these are the first two.
	Major func(version []int) []int
	// Between returns a version that a change from one to another must not skip, or nil.
	Between func(from, to []int) []int
}
