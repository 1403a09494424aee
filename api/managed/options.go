package managed

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Effect says what a change of an option does.
type Effect string

// The effects of a change.
const (
	Live    Effect = "live"    // the resource keeps running
	Restart Effect = "restart" // it is away for some minutes
	Replace Effect = "replace" // only a new resource can have it, so the rack never changes it
)

// Option is an option of a type of resource.
type Option struct {
	Name    string
	Effect  Effect
	Default string // "" leaves it to AWS
	valid   string // a regular expression
	from    int    // of a number
	to      int    // 0 if it is none
	what    string // the valid values, for messages
	grows   bool   // a number that AWS can only increase
}

const flagWhat = "true or false"

func flag(name string, effect Effect, otherwise string) Option {
	return Option{Name: name, Effect: effect, Default: otherwise, valid: "^(true|false)$", what: flagWhat}
}

func number(name string, effect Effect, otherwise string, from, to int) Option {
	return Option{Name: name, Effect: effect, Default: otherwise, from: from, to: to,
		what: fmt.Sprintf("a whole number from %d to %d", from, to)}
}

func matching(name string, effect Effect, otherwise, valid, what string) Option {
	return Option{Name: name, Effect: effect, Default: otherwise, valid: valid, what: what}
}

// version is the option for the version of an engine. Its default matches the rack's own image and client tools.
func version(otherwise string) Option {
	return matching("version", Restart, otherwise, `^[0-9]+(\.[0-9A-Za-z-]+){0,5}$`,
		"a version such as 16 or 16.4")
}

// Options whose default at AWS is not what the same resource gets in the rack.
const (
	BackupDays      = "backupRetentionPeriod" // of databases and caches; 0 turns backups off
	Eviction        = "maxmemoryPolicy"       // of caches
	FileBackups     = "automaticBackups"      // of file systems
	Versioning      = "versioning"            // of buckets
	ExtendedSupport = "extendedSupport"       // of MySQL and PostgreSQL
)

// EvictionAtAWS is the eviction policy of ElastiCache's default parameter groups.
const EvictionAtAWS = "volatile-lru"

// Replicas is not an option, but is listed with them: the number of replicas that a cache has at AWS.
const Replicas = "replicas"

// databaseOptions returns the options of a database with a default version, and those that only its engine has.
func databaseOptions(defaultVersion string, own ...Option) []Option {
	storage := number("storage", Live, "20", 20, 65536)
	storage.grows = true
	return append([]Option{
		number(BackupDays, Live, "7", 0, 35),
		matching("class", Restart, "db.t3.micro", `^db\.[a-z0-9-]+\.[a-z0-9-]+$`, "a class such as db.t3.micro"),
		flag("deletionProtection", Live, "true"),
		flag("durable", Live, "false"),
		flag("encrypted", Replace, "true"),
		number("iops", Live, "", 1000, 256000),
		number("maxStorage", Live, "", 22, 65536),
		matching("parameterGroupName", Restart, "", `^[A-Za-z][A-Za-z0-9.-]{0,254}$`, "the name of a parameter group"),
		matching("preferredBackupWindow", Live, "", `^[0-2][0-9]:[0-5][0-9]-[0-2][0-9]:[0-5][0-9]$`,
			"a time in UTC such as 03:00-04:00"),
		storage, version(defaultVersion),
		matching(Import, Replace, "", `^[A-Za-z][A-Za-z0-9:._/-]*$`, "the name of a database at AWS"),
		matching(Snapshot, Replace, "", `^[A-Za-z][A-Za-z0-9:._/-]*$`, "the name or the ARN of a snapshot"),
		matching(RestoreFrom, Replace, "", `^[A-Za-z][A-Za-z0-9_-]*$`, "the name of a resource, or of a database at AWS"),
		matching(RestoreTime, Replace, "", `^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:]{8}(Z|[+-][0-9:]{5})$`,
			"a time such as 2026-05-04T09:12:00Z"),
	}, own...)
}

func cacheClass() Option {
	return matching("class", Restart, "cache.t3.micro", `^cache\.[a-z0-9-]+\.[a-z0-9-]+$`,
		"a class such as cache.t3.micro")
}

func cacheOptions(defaultVersion string) []Option {
	return []Option{
		cacheClass(), flag("durable", Replace, "false"), flag("encrypted", Replace, "true"),
		number("nodes", Replace, "1", 1, 6), version(defaultVersion), number(BackupDays, Live, "7", 0, 35),
		matching(Eviction, Live, "noeviction", `^(noeviction|volatile-ttl|(allkeys|volatile)-(lru|lfu|random))$`,
			"an eviction policy such as noeviction or allkeys-lru"),
	}
}

func memcachedOptions() []Option {
	class := cacheClass()
	class.Effect = Replace
	return []Option{class, number("nodes", Replace, "1", 1, 40), version(memcachedVersion)}
}

func bucketOptions() []Option { return []Option{flag(Versioning, Live, "true")} }

func fileOptions() []Option {
	return []Option{flag(FileBackups, Live, "true"), flag("encrypted", Replace, "true")}
}

func queueOptions() []Option {
	return []Option{
		number("delaySeconds", Live, "", 0, 900), number("messageRetentionPeriod", Live, "", 60, 1209600),
		number("receiveMessageWaitTimeSeconds", Live, "", 0, 20), number("visibilityTimeout", Live, "", 0, 43200),
	}
}

func topicOptions() []Option {
	return []Option{matching("queue", Live, "", `^[a-z][a-z0-9_-]{0,62}$`, "the name of a resource of the type sqs")}
}

// Read returns the options of a resource that AWS holds, by their proper names. The others have no effect there.
// wrong is a sentence about each value that is not valid, by the name in the manifest. parseFlag reads the words for
// true and false.
func (k Kind) Read(options map[string]string, parseFlag func(string) (value, ok bool)) (
	known map[string]string, others []string, wrong map[string]string,
) {
	known, wrong = map[string]string{}, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		o, ok := k.option(name)
		value := strings.TrimSpace(options[name])
		if is, read := parseFlag(value); o.what == flagWhat && read {
			value = strconv.FormatBool(is)
		}
		if n, err := strconv.Atoi(value); err == nil && o.to > 0 {
			value = strconv.Itoa(n) // as AWS writes it
		}
		switch {
		case !ok:
			others = append(others, name)
		case value == "":
		case !o.accepts(value):
			wrong[name] = o.what
		default:
			known[o.Name] = value
		}
	}
	return known, others, wrong
}

func (o Option) accepts(value string) bool {
	if o.valid != "" {
		return regexp.MustCompile(o.valid).MatchString(value)
	}
	n, err := strconv.Atoi(value)
	return err == nil && n >= o.from && n <= o.to
}

// WithDefaults returns options with the default values of those that are missing.
func (k Kind) WithDefaults(options map[string]string) map[string]string {
	all := map[string]string{}
	for _, o := range k.Options {
		if o.Default != "" {
			all[o.Name] = o.Default
		}
	}
	maps.Copy(all, options)
	return all
}

// Changes compares the options that a manifest names with those that the resource has. Changes are what AWS can
// change, and stuck says for each other difference why it stays. Options that the manifest leaves out are never a
// change, and neither are minor versions that AWS has installed itself, or storage that it was allowed to add.
func (k Kind) Changes(wanted, has map[string]string) (changes map[string]string, stuck []string) {
	changes = map[string]string{}
	for _, o := range k.Options {
		want, named := wanted[o.Name]
		is := has[o.Name]
		switch {
		case !named || want == is, o.Name == "version" && follows(is, want):
		case o.grows && less(want, is) && wanted["maxStorage"] != "":
		case o.Effect == Replace:
			stuck = append(stuck, fmt.Sprintf("%s stays %s, because only a new resource can have %s", o.Name, cmp.Or(is, "unset"),
				want))
		case o.grows && less(want, is), o.Name == "version" && less(want, is):
			stuck = append(stuck, fmt.Sprintf("%s stays %s, because AWS cannot go back to %s", o.Name, is, want))
		default:
			changes[o.Name] = want
		}
	}
	return changes, stuck
}

// follows reports whether a version is the one that a prefix names: 16 means 16.13 as well.
func follows(version, prefix string) bool {
	return version == prefix || strings.HasPrefix(version, prefix+".")
}

// less compares versions and numbers part by part. An unknown one is not less.
func less(a, b string) bool {
	as, bs := strings.Split(a, "."), strings.Split(b, ".")
	for i := range min(len(as), len(bs)) {
		x, errX := strconv.Atoi(as[i])
		y, errY := strconv.Atoi(bs[i])
		if errX != nil || errY != nil {
			return false
		}
		if x != y {
			return x < y
		}
	}
	return false
}

// Describe writes options for people, by name: "class: db.t3.small, storage: 50".
func Describe(options map[string]string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(options)) {
		all = append(all, name+": "+options[name])
	}
	return strings.Join(all, ", ")
}
