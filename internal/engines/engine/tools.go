package engine

// Tools are shell commands that run in the process of a resource, with its variables. The type's Abilities say which
// of them exist.
//
// For a resource elsewhere, they run in another container with the same image and the variables of Engine.Elsewhere.
// They use only what the official images have, also those with Alpine: a POSIX shell, awk, sed, grep, fold, and the
// programs of the database.
type Tools struct {
	Console string // interactive; without a terminal, it stops at the first error
	Export  string // writes a dump of the app's database
	Import  string // reads a dump of Export, and changes nothing if its end is missing
	// CheckImport reads the same dump, loads nothing, and fails if Import is sure to refuse it. It is optional.
	CheckImport string
	// Others writes the names of the databases that Export leaves out, one in each line.
	Others string
	// Backup writes a dump of the whole server: all databases, with roles, grants and settings. The password of the
	// resource is not in it.
	Backup string
	// Replace reads a dump of Export or Backup, also of a resource with another user and database name, and replaces the
	// databases that are in it. If a dump of Export fails, the database has its old data. A backup is for a new server.
	Replace string
	// Rehearse loads a dump into a new, separate process, as a restore would. For types without Replace, it writes the
	// lines of Count, and such a line for the dump itself, named "dump".
	Rehearse string
	// Snapshot is for types whose backups end with a log of changes. It loads the documents of a dump into a separate
	// process, without that log and without indexes.
	Snapshot string
	// Count writes a line for each table: its name, "|", and its number of rows. Try loads a dump into a new, separate
	// process and writes the same lines.
	Count string
	Try   string
	// Serve and Follow are for types without Replace. Serve loads a dump into a separate process. Follow runs in
	// another process and copies the data from the one at $from.
	Serve, Follow string
	// Copy is for these types too. It replaces all data with those of another server, whose host, port and password are
	// in the first line that it reads. With $keep set, it refuses to replace any.
	Copy string
	// Connections writes the number of connected clients, without itself, a space, and the maximum.
	Connections string
	// Activity writes what api.ParseActivity reads. End reads the ID of one of those sessions, and ends it.
	Activity, End string
	// Memory writes the server's use of memory, in the format of Redis's INFO.
	Memory string
	// Losses writes what a switch to a standby would lose, one sentence in each line. See LossesOf for other changes.
	Losses string
	// Carry writes what a server has that neither its backups nor its log restore, such as its current settings. Adopt
	// reads that in the process that fills a new generation, and writes a sentence for each thing that is still off. Its
	// input is empty if the server could not be asked.
	Carry, Adopt string
	// Base is Backup with the position of its snapshot in the binary log. Replay follows Rehearse: it reads the events
	// after that position, as one file of such a log, and applies them.
	Base, Replay string
	// TryReplay is Replay for a proof. It fails unless the transaction that Base logs after its dump takes effect.
	TryReplay string
	// Tail answers questions about the binary log until its input ends; see scripts/mysql_tail.sh.
	Tail string
	// Locks writes which tables are locked, about twenty times a second, until it is ended. Each line is an array in
	// JSON: the seconds since 1970, and for a lock also its holder, table and mode. A line without a lock ends each look.
	// The server needs LocksFlag for it, and LocksMemory more MiB.
	Locks       string
	LocksFlag   string
	LocksMemory int64
	// Ready waits until a server that has just started accepts connections.
	Ready string
	// Schema is Backup without the rows. Extensions writes "NAME in database DATABASE" for each one in use, and Available
	// the names of those that the server has. Obstacles writes a line for each kind of data that Backup would leave out.
	Schema, Extensions, Available, Obstacles string
	// Unused writes the lines of Extensions for those that the image has created by itself, and that nothing uses. Backup
	// and Schema leave out the extensions that the variable left_out names, separated by spaces.
	Unused string
	// Logins makes the server accept the one or two logins that it reads, and no others of the rack: a password, a space
	// and a user in each line, the newest first. The other commands keep working.
	Logins string
	// Settings writes those of the database that Export leaves out, and that only the same type understands.
	Settings string
}

// ExitRefused is the exit code of Import, Replace and Rehearse if the dump is at fault: it is not whole, or the server
// refused it. After any other failure, such as a full disk or a server that was killed, the dump may be good.
const ExitRefused = 65

// Change is a way in which a database gets other data files.
type Change string

// The changes that leave something behind, besides a switch to a standby.
const (
	ToPoint   Change = "point"   // a restore to a point in time
	ToBackup  Change = "backup"  // a restore of a dump
	ToImport  Change = "import"  // an import that replaces the data
	ToVersion Change = "version" // an upgrade that copies the data
)

// LossesOf returns Losses for a change; "" if the type loses nothing but its data.
func (t Tools) LossesOf(c Change) string {
	if t.Losses == "" {
		return ""
	}
	return "change=" + string(c) + "\n" + t.Losses
}

// LastingLossesOf is LossesOf without what the change rebuilds by itself, such as materialized views.
func (t Tools) LastingLossesOf(c Change) string {
	if t.Losses == "" {
		return ""
	}
	return "lasting=yes\n" + t.LossesOf(c)
}

// ReplacingImport returns Import for a new server that is thrown away after a failure, so the script need not undo
// anything. It first drops what init scripts have put into the app's database.
func (t Tools) ReplacingImport() string { return "disposable=yes from_empty=yes\n" + t.Import }

// AddingImport returns Import for a server that has other clients. undo is the command with which a user can go
// back. The script names it after a failure that has left a part of the dump behind, instead of reloading the previous
// data over what the app has written meanwhile.
func (t Tools) AddingImport(undo string) string {
	return Variable("way_back", undo) + t.Import
}

// Between returns two commands for the container of a database, which also reach one of the same type elsewhere. Copy
// replaces all data of the one elsewhere, or with out false all data here, with those of the other. Count writes the
// lines of Count for the one here, a line with "=", and those for the one elsewhere. Both first read the variables of
// Engine.Elsewhere, one in each line, up to an empty line.
func (t Tools) Between(out bool) (copy, count string) {
	between := Join(shared, "between.sh")
	direction := "copy_between there here"
	if out {
		direction = "copy_between here there"
	}
	copy = Function("copy_export", t.Settings+t.Export) + Function("copy_replace", t.Replace) + between + direction
	return copy, Function("count_rows", t.Count) + between + "count_both"
}
