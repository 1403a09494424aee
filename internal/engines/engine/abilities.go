package engine

import (
	"slipway/api"
	"slipway/api/pattern"
)

// Ability says that a type can do something, or why it cannot. The zero value is undeclared, which Check refuses.
type Ability struct {
	can bool
	why string
}

// Yes declares an ability.
func Yes() Ability { return Ability{can: true} }

// No refuses an ability. why completes a sentence such as "resource cache cannot be upgraded: ...".
func No(why string) Ability { return Ability{why: why} }

// Can reports whether the type has the ability.
func (a Ability) Can() bool { return a.can }

// Why returns the reason for a refusal.
func (a Ability) Why() string { return a.why }

// Abilities are what the rack can do with a type. The fields beside an Ability are set only if it Can.
type Abilities struct {
	Console     Ability // Tools.Console, or a command of a built-in server
	Dump        Dump
	Prove       Ability // a dump is loaded into another server, and compared
	Archive     Archive
	Standbys    Ability
	NewPassword NewPassword
	Upgrade     Upgrade
	TLS         TLS
	Pooler      Ability
	Connections Ability // Tools.Connections
	Activity    Ability // Tools.Activity and Tools.End
	Locks       Ability // Tools.Locks
	Settings    Settings
	OwnLogin    OwnLogin
	Compose     Compose
}

// None refuses all abilities for one reason. A simple type starts from it, and then declares what it can do.
func None(why string) Abilities {
	no := No(why)
	return Abilities{
		Console: no, Dump: Dump{Ability: no}, Prove: no, Archive: Archive{Ability: no}, Standbys: no,
		NewPassword: NewPassword{Ability: no}, Upgrade: Upgrade{Ability: no}, TLS: TLS{Ability: no}, Pooler: no,
		Connections: no, Activity: no, Locks: no, Settings: Settings{Ability: no}, OwnLogin: OwnLogin{Ability: no},
		Compose: Compose{Ability: no},
	}
}

// Stateless refuses all abilities for a type that has neither a volume nor a password.
func Stateless() Abilities {
	a := None("it stores nothing on disk")
	a.NewPassword.Ability = No("it has no password")
	a.OwnLogin.Ability = a.NewPassword.Ability
	a.TLS.Ability = No(NoTLS)
	a.Pooler = No(NoPooler)
	return a
}

// Dump is the ability to export, import, back up and restore with the server's own tools.
type Dump struct {
	Ability
	Format Format
	Load   Load
	// OneDatabase means that Tools.Export has only the app's database. Tools.Others names the rest.
	OneDatabase bool
	// InTransaction means that Tools.Import changes nothing if it is stopped.
	InTransaction bool
}

// Format is the format of a dump. It decides how a proof compares the contents.
type Format int

// The formats of dumps.
const (
	PostgresSQL Format = iota + 1
	MySQLSQL
	Documents // an archive of mongodump, which ends with a log of changes; see Tools.Snapshot
	Keys      // opaque to the rack; Tools.Rehearse and Tools.Count count its keys
)

// Load is how a dump replaces the data of a running server.
type Load int

// The ways to load a dump.
const (
	ByScript      Load = iota + 1 // Tools.Replace reads it
	ByReplication                 // Tools.Serve loads it into a second server; see Tools.Follow and Tools.Copy
)

// Archive is the ability to restore to a point in time.
type Archive struct {
	Ability
	Log Log
	// KeepLog returns a command with which an Official image writes the log. It is nil if the server always does.
	KeepLog func(command []string, configs map[string]string) []string
	// AfterFiles returns a command with which an Official image waits until its data directory has been filled from
	// the archive, and the script FilesAreThere ends that wait. Both are empty unless base backups are files.
	AfterFiles    func(command []string) []string
	FilesAreThere string
}

// Log is the kind of log that an archive keeps.
type Log int

// The kinds of logs.
const (
	WAL       Log = iota + 1 // base backups are files
	BinaryLog                // base backups are dumps
)

// NewPassword is the ability to change the password while clients are connected.
type NewPassword struct {
	Ability
	// Alternate is added to the user's name at every other change, if a user can have only one password.
	Alternate string
	// Command replaces the script Logins in an image that has no shell.
	Command []string
}

// Upgrade is the ability to copy the data into a server of a newer version.
type Upgrade struct {
	Ability
	// Isolate returns a command with which a server listens only inside its container, and changes no data by itself.
	Isolate func(command []string) []string
	// TriesSchema means that Tools.Schema and Tools.Obstacles can tell beforehand whether the copy will work.
	TriesSchema bool
	// HasExtensions means that Tools.Extensions and Tools.Available must be compared too.
	HasExtensions bool
}

// TLS is the ability of an Official image to use a certificate from the rack.
type TLS struct {
	Ability
	// Command returns a command with which the server accepts TLS too. file has the certificate and its key.
	Command func(command []string, file string) []string
}

// Settings is the ability to take the option settings.
type Settings struct {
	Ability
	Add func(command []string, name, value string) []string
}

// Login is how services log in to a server.
type Login struct{ User, Password, RootPassword, Database string }

// OwnLogin is the ability to take a login from the manifest.
type OwnLogin struct {
	Ability
	// Keys are those of user, password, database and rootPassword that the login may have.
	Keys []string
	// Variables matches the image's variables that the login fills.
	Variables *pattern.Pattern
	// SystemDatabases belong to the server. Backups leave them out.
	SystemDatabases []string
	// OftenOpen means that running without a password is usual, so an empty variable is not taken for a mistake.
	OftenOpen bool
	// Apply writes a login into the results of Engine.Env and Engine.Command.
	Apply func(s *Server, l WrittenLogin) *Mistake
	// Demote changes the variables so that the app's user is not a superuser, for types with the option superuser.
	Demote func(env map[string]string)
}

// Server is how a server is started.
type Server struct {
	Env     map[string]string
	Command []string
}

// WrittenLogin is the login of a manifest.
type WrittenLogin struct {
	Login                          // with the defaults filled in
	Written      api.DatabaseLogin // only what the manifest says
	FromVariable bool              // the password comes from a variable
}

// Open reports whether the manifest asks for no password.
func (l WrittenLogin) Open() bool {
	password, written := l.Written["password"]
	return written && password == ""
}

// Mistake is what is wrong with a login, and how to fix it.
type Mistake struct{ Message, Hint string }

// Reasons that several types share.
const (
	NoArchive  = "the rack does not archive its log of changes"
	NoStandbys = "the rack does not manage its replication"
	NoTLS      = "the rack gives it no certificate"
	IsBuiltIn  = "its server is part of Slipway"
	NoSessions = "it has no database sessions"
	NoPooler   = "the rack has no pooler for its protocol"
)
