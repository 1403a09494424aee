package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/tools"
)

// Tune returns the command with which a resource starts in so much memory, and variables to add to its own. The rack
// calls it for each start, and no release has the result. So new defaults restart nothing, and act at the next start.
// The settings of the manifest come last in the command, and win.
func Tune(spec *api.ServiceSpec, command []string, memory api.Bytes) (tuned []string, env map[string]string) {
	mib := int64(memory / api.MiB)
	if !officialImages.MatchString(spec.Image) { // others may have a command and settings of their own
		return command, nil
	}
	switch spec.Resource {
	case "postgres", "postgis":
		flags := []string{"postgres"}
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
	case "mariadb":
		env = map[string]string{"MARIADB_AUTO_UPGRADE": "1"}
		fallthrough
	case "mysql":
		return slices.Concat(mysqlFlags(mib), command), env
	}
	return command, nil
}

// ownLog matches a setting about the binary log itself.
var ownLog = pattern.New(`log[-_]bin($|[\s=])`)

// WithBinaryLog returns a command with which MariaDB keeps a binary log for its archive, as MySQL does by itself. Each
// commit is on the disk there, or a loss of power would leave a hole that nobody sees. A log that the command or one of
// the configs asks for stays as it is. Like Tune, this is in no release.
func WithBinaryLog(spec *api.ServiceSpec, command []string, configs map[string]string) []string {
	if spec.Resource != "mariadb" || spec.HistoryDays() == 0 || !officialImages.MatchString(spec.Image) ||
		slices.ContainsFunc(slices.AppendSeq(slices.Clone(command), maps.Values(configs)), ownLog.MatchString) {
		return command
	}
	return slices.Concat([]string{
		"--log-bin=" + tools.BinaryLog, "--sync-binlog=1", "--binlog-format=ROW", "--max-binlog-size=64M",
		"--loose-slave-connections-needed-for-purge=0",
	}, command)
}

// statisticsScript lets Postgres count what each query costs. The lines come first in postgresql.conf, so that any
// other list of libraries wins. Statements such as ALTER ROLE are not counted: their text may have a password.
const statisticsScript = `add='grep -q pg_stat_statements "$PGDATA/postgresql.conf" || { sed -i \
-e "1i shared_preload_libraries = pg_stat_statements" -e "1i pg_stat_statements.track_utility = off" \
"$PGDATA/postgresql.conf" && sync "$PGDATA/postgresql.conf"; } || :'
lib=$(dirname "$(readlink -f "$(command -v postgres)")")/../lib
if ! test -e "$lib/pg_stat_statements.so" && ! test -e "$lib/postgresql/pg_stat_statements.so"; then :
elif test -e "$PGDATA/postgresql.conf"; then eval "$add"
else (echo "$add" >/docker-entrypoint-initdb.d/00-slipway-statistics.sh) 2>/dev/null
fi
exec docker-entrypoint.sh "$@"`

// WithStatistics returns a command with which a Postgres of HasTLS knows its most expensive queries.
func WithStatistics(command []string) []string {
	if len(command) == 0 {
		command = []string{"postgres"}
	}
	return slices.Concat([]string{"sh", "-c", statisticsScript, "statistics"}, command)
}

// FilesAreThere is the script that ends the wait of AfterFiles.
const FilesAreThere = "touch " + filesMark

const filesMark = "/tmp/slipway-files"

// AfterFiles returns a command with which a Postgres of HasTLS starts only when its data directory has been filled.
func AfterFiles(command []string) []string {
	const script = `trap 'exit 0' INT TERM; until test -e ` + filesMark + `; do sleep 0.1; done; exec docker-entrypoint.sh "$@"`
	if len(command) == 0 {
		command = []string{"postgres"}
	}
	return slices.Concat([]string{"sh", "-c", script, "files"}, command)
}

// Isolated returns a command with which a server listens only inside its container, and changes no data by itself. A
// cache then has no limit but its memory, so that it takes all that a full one has.
func Isolated(kind string, command []string) []string {
	b := resourceTemplates[kind]
	command = slices.Clip(command)
	if kind == "mongodb" {
		return b.setting(append(command, tools.MongoDBAlone), "ttlMonitorEnabled", "false")
	}
	for _, s := range map[string][][2]string{
		"postgres": {{"listen_addresses", "127.0.0.1"}, {"max_worker_processes", "0"}}, // no subscriptions or jobs
		"mysql":    {{"bind-address", "127.0.0.1"}, {"loose-mysqlx", "OFF"}, {"event-scheduler", "OFF"}},
		"redis":    {{"bind", "127.0.0.1"}, {"maxmemory", "0"}, {"repl-diskless-sync-delay", "0"}},
	}[b.scheme] {
		command = b.setting(command, s[0], s[1])
	}
	return command
}

// officialImages matches the official images of SQL databases and those that only add an extension, in any registry.
var officialImages = pattern.New(
	`^([^/]+[.:][^/]+/)?((docker/)?(library/)?(postgres|mysql|mariadb)|postgis/postgis|pgvector/pgvector)([:@].*)?$`)

// mysqlFlags sizes MySQL and MariaDB. A server ignores flags with "loose" that it does not know.
func mysqlFlags(mib int64) []string {
	const chunk = 128 // larger buffer pools are rounded up to a multiple of it
	flags := []string{
		"--innodb-log-buffer-size=16M", fmt.Sprintf("--loose-temptable-max-ram=%dM", max(2, mib/8)),
		// Without this, only root may create triggers and functions while there is a binary log.
		"--loose-log-bin-trust-function-creators=1", "--loose-binlog-expire-logs-seconds=86400",
	}
	if mib < 1024 { // the performance schema of MySQL takes more than 200 MiB
		pool := min(chunk, max(8, mib/4))
		return append(flags, "--performance-schema=OFF", fmt.Sprintf("--innodb-buffer-pool-size=%dM", pool))
	}
	pool := (mib - 512) * 2 / 3 / chunk * chunk
	if pool > 1024 { // up to eight instances, each a multiple of the chunk
		pool = pool / 1024 * 1024
	}
	return append(flags, fmt.Sprintf("--innodb-buffer-pool-size=%dM", pool))
}

// setting matches one of the option settings, such as work_mem=64MB. A value with spaces is in single quotes.
var setting = pattern.New(`^([a-zA-Z][\w.-]*)=(?:'([^']*)'|([^\s']*))(?:\s+|$)`)

// rackSettings are those that the rack relies on to find a server and its data.
var rackSettings = []string{
	"appendonly", "bind", "bind_address", "config_file", "data_directory", "datadir", "dir", "listen_addresses", "port",
	"primary_conninfo", "requirepass", "skip_networking", "socket", "synchronous_standby_names",
}

// withSettings adds the option settings of a resource to its command.
func (l *loader) withSettings(r *Resource, b resourceTemplate, command []string) []string {
	at, called := r.node.Get("options", "settings"), tree.Short(string(r.Name))
	for rest := strings.TrimSpace(r.Options["settings"]); rest != ""; {
		m := setting.FindStringSubmatch(rest)
		switch {
		case b.setting == nil:
			l.Problem(at, "resource %s: a %s has no settings", called, r.Kind())
			return command
		case m == nil:
			l.Problem(at, "resource %s: the setting %s is not NAME=VALUE", called, tree.Short(rest)).
				Hint("separate settings by spaces, and put a value with spaces in single quotes")
			return command
		case slices.Contains(rackSettings, strings.ReplaceAll(strings.ToLower(m[1]), "-", "_")):
			l.Problem(at, "resource %s: the rack chooses the setting %s", called, m[1]).Hint("remove it")
		}
		command, rest = b.setting(command, m[1], m[2]+m[3]), rest[len(m[0]):]
	}
	return command
}

func postgresSetting(command []string, name, value string) []string {
	if len(command) == 0 {
		command = []string{"postgres"}
	}
	return append(command, "-c", name+"="+value)
}

func mysqlSetting(command []string, name, value string) []string {
	return append(command, "--"+name+"="+value)
}

func redisSetting(command []string, name, value string) []string {
	return append(command, "--"+name, value)
}
