package managed

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

// Service is an API of AWS.
type Service string

// The services that hold resources.
const (
	RDS        Service = "rds"
	Cache      Service = "elasticache"           // groups of redis and valkey
	CacheNodes Service = "elasticache-memcached" // the same API, but other calls
	Buckets    Service = "s3"
	Queues     Service = "sqs"
	Topics     Service = "sns"
	Files      Service = "elasticfilesystem" // file systems of EFS
)

// Kind is a type of resource that AWS can hold. To add one, add a row to Kinds.
type Kind struct {
	Type string // in the manifest
	// Plain is the type that also means this one if the resource has `provider: aws`; "" for none.
	Plain   string
	Service Service
	Engine  string // as AWS calls it
	// Scheme, Port, User, Database and Query are parts of the URL for apps.
	Scheme   string
	Port     int
	User     string
	Database string
	Query    string
	// Takes says how long AWS usually needs to create one.
	Takes   string
	Options []Option
}

// Kinds returns all types, by name.
func Kinds() []Kind { return slices.Clone(kinds) }

var kinds = allKinds()

func allKinds() []Kind {
	database := Kind{Service: RDS, User: "app", Database: "app", Takes: "7 to 9 minutes"}
	cache := Kind{Service: Cache, Scheme: "redis", Port: 6379, Database: "0", Takes: "5 to 15 minutes"}
	postgres, mysql, mariadb, redis, valkey := database, database, database, cache, cache
	postgres.Type, postgres.Plain, postgres.Engine = "rds-postgres", "postgres", "postgres"
	postgres.Scheme, postgres.Port, postgres.Query = "postgres", 5432, "sslmode=require"
	mysql.Type, mysql.Plain, mysql.Engine, mysql.Scheme, mysql.Port = "rds-mysql", "mysql", "mysql", "mysql", 3306
	mariadb.Type, mariadb.Plain, mariadb.Engine = "rds-mariadb", "mariadb", "mariadb"
	mariadb.Scheme, mariadb.Port = "mysql", 3306
	redis.Type, redis.Plain, redis.Engine = "elasticache-redis", "redis", "redis"
	valkey.Type, valkey.Plain, valkey.Engine = "elasticache-valkey", "valkey", "valkey"
	extended := flag(ExtendedSupport, Live, "true") // without it, AWS upgrades to another major version by itself
	postgres.Options, mysql.Options = databaseOptions("18", extended), databaseOptions("8.4", extended)
	mariadb.Options = databaseOptions("11.4")
	redis.Options, valkey.Options = cacheOptions(lastRedis), cacheOptions(valkeyVersion)
	return []Kind{
		{Type: "efs", Service: Files, Scheme: "nfs", Port: 2049, Takes: "1 to 2 minutes", Options: fileOptions()},
		{
			Type: "elasticache-memcached", Plain: "memcached", Service: CacheNodes, Engine: "memcached", Scheme: "memcached",
			Port: 11211, Takes: "5 to 10 minutes", Options: memcachedOptions(),
		},
		redis, valkey, mariadb, mysql, postgres,
		{Type: "s3", Service: Buckets, Scheme: "s3", Takes: "a few seconds", Options: bucketOptions()},
		{Type: "sns", Service: Topics, Scheme: "arn", Takes: "a few seconds", Options: topicOptions()},
		{Type: "sqs", Service: Queues, Scheme: "https", Takes: "a few seconds", Options: queueOptions()},
	}
}

// KindOf returns what a resource of the manifest is at AWS. known is false if AWS does not hold it.
func KindOf(resource, provider string) (k Kind, known bool) {
	for _, k := range kinds {
		if k.Type == resource || provider == "aws" && k.Plain == resource && resource != "" {
			return k, true
		}
	}
	return k, false
}

// HasPassword reports whether a resource with these options has a password. AWS accepts one for caches only if the
// connections are encrypted.
func (k Kind) HasPassword(options map[string]string) bool {
	return k.Service == RDS || k.Service == Cache && options["encrypted"] == "true"
}

// Snapshots reports whether a deleted resource leaves a snapshot.
func (k Kind) Snapshots() bool { return k.Service == RDS || k.Service == Cache }

// Address returns the URL of a resource without its user and password. Caches with encrypted connections have another
// scheme.
func (k Kind) Address(host string, port int, encrypted bool) string {
	u := url.URL{Scheme: k.Scheme, Host: host, Path: k.Database, RawQuery: k.Query}
	if k.Port != 0 {
		u.Host = net.JoinHostPort(host, strconv.Itoa(cmp.Or(port, k.Port)))
	}
	if k.Service == Cache && encrypted {
		u.Scheme += "s"
	}
	return u.String()
}

// Parts returns the URL that has all parts for apps. For a bucket, that is stored in the place of a password: it has
// keys, which its URL has not.
func (k Kind) Parts(address, password string) string {
	if k.Service == Buckets {
		return cmp.Or(password, address)
	}
	return k.URL(address, password)
}

// URL returns the URL for apps. The address has a user if somebody else has chosen it.
func (k Kind) URL(address, password string) string {
	u, err := url.Parse(address)
	if err != nil || password == "" || k.Service == Buckets {
		return address
	}
	u.User = url.UserPassword(cmp.Or(u.User.Username(), k.User), password)
	return u.String()
}

// idLetters are what the end of an ID consists of. Without 0, 1, l and o, nobody misreads it.
const idLetters = "abcdefghijkmnpqrstuvwxyz23456789"

// NewID returns the name of a new resource at AWS. Every service there accepts it, and everything that the rack
// creates begins with Prefix.
func NewID(app api.AppName, name api.ResourceName, random uint64) string {
	parts := []string{strings.TrimSuffix(Prefix, "-")}
	for _, part := range []string{string(app), string(name)} {
		part = strings.Trim(strings.ReplaceAll(part, "_", "-")[:min(len(part), partMax)], "-")
		for strings.Contains(part, "--") { // RDS refuses it
			part = strings.ReplaceAll(part, "--", "-")
		}
		parts = append(parts, part)
	}
	end := make([]byte, 0, 8)
	for range cap(end) {
		end, random = append(end, idLetters[random%32]), random/32
	}
	return strings.Join(append(parts, string(end)), "-")
}

// Prefix begins the name of everything that the rack creates at AWS, so that its keys may be limited to that.
const Prefix = "slipway-"

// partMax keeps IDs within the 40 letters of ElastiCache.
const partMax = 10

// Default returns the value that a new resource gets for an option; "" if AWS chooses, or if it has no such option.
func (k Kind) Default(name string) string {
	o, _ := k.option(name)
	return o.Default
}

// option returns an option by its name in the manifest. Convox writes some with a capital letter.
func (k Kind) option(name string) (Option, bool) {
	i := slices.IndexFunc(k.Options, func(o Option) bool { return strings.EqualFold(o.Name, name) })
	if i < 0 {
		return Option{}, false
	}
	return k.Options[i], true
}
