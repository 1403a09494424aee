// Package copies finds the settings through which a copy of an app, such as a clone or a test, would reach the app's
// data or its mail provider. It recognizes them by their names and formats, and cannot see what is in an image.
package copies

import (
	"net/netip"
	"net/url"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

// address is where a setting says that data is.
type address struct {
	host string // in lower case; "" for a bucket at a provider
	rest string // the port and the database, or the bucket, as far as the setting has them
}

const (
	hostText = `([\w.-]+|\[[0-9a-f:]+\])`
	stores   = `DB|DATABASE|PG|POSTGRES|POSTGRESQL|MYSQL|MARIADB|MSSQL|REDIS|VALKEY|MONGO|MONGODB|MEMCACHED?|RABBITMQ|AMQP|` +
		`KAFKA|ELASTICSEARCH|OPENSEARCH|MEILISEARCH|CLICKHOUSE|SQS|SUPABASE|RDS|SQL|TYPEORM|DATASOURCE|ORACLE|` +
		`CASSANDRA|COUCHDB|INFLUXDB|NEO4J|NATS|SOLR|TYPESENSE|PGBOUNCER`
)

var (
	storeURL = pattern.New(`(?i)\b(?:postgres(?:ql)?|postgis|pgsql|mysql2?|mariadb|trilogy|ecto|rediss?|valkeys?|mongodb|` +
		`sqlserver|mssql|cockroachdb|clickhouse|libsql|memcached|amqps?|nats|kafka|neo4j)(?:\+\w+)?://(?:[^\s/]*@)?` +
		hostText + `([\w:/.-]*)`)
	bucketURL = pattern.New(`\b(?:s3|gs)://[^\s"']+`)

	// A connection string of libpq, PDO, ADO.NET or Go's MySQL driver has a host and a database.
	dsnHost     = pattern.New(`(?i)(?:\b(?:host|server|data source)\s*=\s*(?:tcp:)?|@tcp\()` + hostText)
	dsnDatabase = pattern.New(`(?i)(?:\b(?:dbname|database|initial catalog)\s*=\s*|\)/)([\w.-]+)`)

	storeVariable = pattern.New(`(?i)^(?:ES|ELASTIC)_(?:HOSTS?|URL)$|(?:^|_)(?:` + stores + `)(?:_\w*)?` +
		`(?:HOSTS?|HOSTNAME|HOSTADDR|SERVERS?|ADDR|ADDRESS|BROKERS|ENDPOINT|URL|URI)(?:_(?:WRITER?|RW|PRIMARY|MASTER|\d+))?$`)
	// storePort matches a host with the standard port of a database or a queue, whatever the setting is called.
	storePort = pattern.New(`(?i)` + hostText + `(:(?:1433|1521|3306|5432|5672|6379|9042|9092|11211|27017)\b[\w/]*)`)
	// hostValue matches a host, a list of hosts, or a URL.
	hostValue = pattern.New(`(?i)^(?:[\w+]+://(?:[^\s/]*@)?)?` + hostText + `((?::\d+)?(?:/[\w/.-]*)?)(?:$|[,?])`)

	bucketVariable = pattern.New(`(?i)(?:(?:^|_)(?:S3|AWS|GCS|GS|R2|STORAGE)\w*_|^)BUCKET(?:_NAME)?$`)
	bucketName     = pattern.New(`^[a-z0-9][a-z0-9._-]+$`)
)

// addressesIn returns the addresses of data in a text. name is that of its variable; "" for a command or a file.
func addressesIn(name, text string) (all []address) {
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			all = append(all, addressesInLine(line)...)
		}
	}
	isFile := strings.HasPrefix(text, "sqlite") || strings.HasPrefix(text, "file:")
	switch at, isHost := addressOf(text); {
	case len(all) > 0:
	case isHost && !isFile && storeVariable.MatchString(name):
		all = append(all, at)
	case bucketVariable.MatchString(name) && bucketName.MatchString(text) && text != api.BucketName:
		all = append(all, address{rest: text})
	case name != "":
		for _, m := range storePort.FindAllStringSubmatch(text, -1) {
			all = append(all, address{strings.ToLower(m[1]), m[2]})
		}
	}
	return all
}

func addressesInLine(line string) (all []address) {
	for _, m := range storeURL.FindAllStringSubmatch(line, -1) {
		all = append(all, address{strings.ToLower(m[1]), m[2]})
	}
	for _, text := range bucketURL.FindAllString(line, -1) {
		if u, err := url.Parse(text); err == nil {
			server, _ := addressOf(u.Query().Get("endpoint"))
			all = append(all, address{server.host, u.Host})
		}
	}
	host := dsnHost.FindStringSubmatch(line)
	if database := dsnDatabase.FindStringSubmatch(line); host != nil && database != nil {
		all = append(all, address{strings.ToLower(host[1]), database[1]})
	}
	return all
}

// addressOf reads a value that is a host or a URL, and not the path of a file.
func addressOf(value string) (address, bool) {
	m := hostValue.FindStringSubmatch(value)
	if m == nil || strings.HasPrefix(m[1], ".") {
		return address{}, false
	}
	return address{strings.ToLower(m[1]), m[2]}, true
}

// isLoopback reports whether a host is the process's own container.
func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && (ip.IsLoopback() || ip.IsUnspecified())
}

// isShortName reports whether a host is a name that each app resolves to a service of its own.
func isShortName(host string) bool { return host != "" && !strings.ContainsAny(host, ".:") }
