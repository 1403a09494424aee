package postgres

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

const program = "postgres"

// explicit spells out the official image's command, so that flags can be added to it.
func explicit(command []string) []string {
	if len(command) == 0 {
		return []string{program}
	}
	return command
}

// otherConfig matches an argument with which the server does not read the postgresql.conf in its data directory.
var otherConfig = pattern.New(`(?i:config[-_]file)=|^-D`)

func imageFlags(command []string, standbys bool) []string {
	if len(command) > 0 && path.Base(command[0]) == program {
		command = command[1:]
	}
	switch {
	case len(command) == 0 || !strings.HasPrefix(command[0], "-"): // another program, which may take other flags
		return nil
	case standbys && slices.ContainsFunc(command, otherConfig.MatchString): // the server would not learn its role
		return nil
	}
	return command
}

func setting(command []string, name, value string) []string {
	return append(explicit(command), "-c", name+"="+value)
}

func tune(spec *api.ServiceSpec, command []string, mib int64) ([]string, map[string]string) {
	flags := []string{program}
	if mib < 256 || mib > 512 { // the default of 128 MB suits the others
		flags = append(flags, "-c", fmt.Sprintf("shared_buffers=%dMB", max(1, mib/4)))
	}
	if spec.Copies > 1 { // without it, a primary cannot be rewound
		flags = append(flags, "-c", "wal_log_hints=on")
	}
	if len(flags) == 1 {
		return command, nil
	}
	return slices.Concat(flags, command[min(1, len(command)):]), nil
}

func isolate(command []string) []string {
	command = setting(command, "listen_addresses", "127.0.0.1")
	return setting(command, "max_worker_processes", "0") // no subscriptions or jobs
}

// shell returns a command that runs a file with arguments, of which the first is $0.
func shell(file string, arguments ...string) []string {
	return append([]string{"sh", "-c", strings.TrimSuffix(script(file), "\n")}, arguments...)
}

// withTLS expects the name of the program before the server's flags, also in the command of a standby.
func withTLS(command []string, file string) []string {
	const key = "/tmp/slipway-server.pem" // where the script puts the file
	command = explicit(command)
	flags := slices.Index(command, program) + 1 // those of the manifest come later, and win
	return slices.Concat(shell("postgres_tls.sh", file), command[:flags],
		[]string{"-c", "ssl=on", "-c", "ssl_cert_file=" + key, "-c", "ssl_key_file=" + key}, command[flags:])
}

func withStatistics(command []string) []string {
	return append(shell("postgres_statistics.sh", "statistics"), explicit(command)...)
}

// filesAreThere is the script that ends the wait of afterFiles.
const filesAreThere = "touch /tmp/slipway-files"

// afterFiles returns a command with which an official image starts only when its data directory has been filled.
func afterFiles(command []string) []string {
	return append(shell("postgres_after_files.sh", "files"), explicit(command)...)
}

// PoolerCommand returns the command that runs PgBouncer.
func PoolerCommand() []string { return shell("pooler.sh") }
