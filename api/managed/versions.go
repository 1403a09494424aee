package managed

import (
	"cmp"
	"fmt"
	"strings"
)

// The versions of ElastiCache that are closest to the rack's own images.
const (
	lastRedis        = "7.1" // AWS continues it as Valkey
	valkeyVersion    = "9.0"
	memcachedVersion = "1.6.22"
)

// completed has the versions of ElastiCache for the tags of images that are too short for it.
var completed = map[string]string{
	"redis 4": "4.0.10", "redis 4.0": "4.0.10", "redis 5": "5.0.6", "redis 5.0": "5.0.6", "redis 6": "6.2",
	"redis 7": lastRedis, "valkey 7": "7.2", "valkey 8": "8.1", "valkey 9": valkeyVersion,
	"memcached 1": memcachedVersion, "memcached 1.5": "1.5.16", "memcached 1.6": memcachedVersion,
}

// Offered returns what AWS calls the version that a manifest names, which may be the tag of an image.
func (k Kind) Offered(version string) string {
	if k.Service != Cache && k.Service != CacheNodes {
		return version
	}
	version, _, _ = strings.Cut(version, "-") // such as -alpine
	switch {
	case k.beyondRedis(version):
		return lastRedis
	case k.Service == Cache && !less(version, "6"): // from then on, AWS chooses the patch level
		version = firstParts(version, 2)
	}
	return cmp.Or(completed[k.Engine+" "+version], version)
}

// beyondRedis reports whether a version of Redis is newer than all that ElastiCache has.
func (k Kind) beyondRedis(version string) bool {
	version, _, _ = strings.Cut(version, "-")
	return k.Engine == "redis" && less(lastRedis, version)
}

// firstParts returns a version with at most n parts.
func firstParts(version string, n int) string {
	parts := strings.Split(version, ".")
	return strings.Join(parts[:min(n, len(parts))], ".")
}

// The first versions that refuse connections without TLS at RDS, and the first ones that are not in or near Extended
// Support, by engine.
var (
	requiresTLS  = map[string]string{"mariadb": "11.8", "mysql": "9.7"}
	standardFrom = map[string]string{"mysql": "8.4", "postgres": "15", "redis": "7"}
)

// VersionNotes says what may surprise the user about the version among some options, one sentence each.
func (k Kind) VersionNotes(options map[string]string) (notes []string) {
	version := options["version"]
	if version == "" {
		return nil
	}
	if k.beyondRedis(version) {
		notes = append(notes, fmt.Sprintf("ElastiCache has no Redis after %s, so it runs %[1]s instead of %s; "+
			"the type valkey has newer versions", lastRedis, version))
	}
	if from := requiresTLS[k.Engine]; from != "" && !less(version, from) && options["parameterGroupName"] == "" {
		notes = append(notes, fmt.Sprintf("RDS refuses connections to %s %s without TLS, and the URL does not ask for it; "+
			"turn on TLS in your app, with the CA in RDS_CA_FILE", k.Engine, version))
	}
	if from := standardFrom[k.Engine]; from != "" && less(version, from) && options[ExtendedSupport] != "false" {
		notes = append(notes, fmt.Sprintf("standard support for %s %s at AWS has ended or ends soon, and AWS then charges "+
			"extra for Extended Support; to avoid that, write version: %q", k.Engine, version, k.Default("version")))
	}
	return notes
}

// Unchosen says where a resource has something else than a new one would get, and how to opt in, one sentence each. It
// leaves out the options in chosen. has are the options as AWS lists them.
func (k Kind) Unchosen(chosen, has map[string]string) (notes []string) {
	note := func(option, value, what string) {
		if chosen[option] == "" && has[option] == value {
			notes = append(notes, fmt.Sprintf("%s; write %s: %s in its options to change that, or %s to keep it", what,
				option, k.Default(option), value))
		}
	}
	switch version, tools := has["version"], k.Default("version"); {
	case k.Service == Cache:
		note(Eviction, EvictionAtAWS, "when it is full, it evicts keys that have an expiry, which can corrupt job queues")
	case k.Service == RDS && version != "" && cmp.Or(chosen["version"], tools) == tools:
		if less(tools, version) {
			notes = append(notes, fmt.Sprintf("AWS runs %s %s, but the default client tools are for %s, so exports may "+
				"fail; write version: %q in its options, which changes nothing at AWS", k.Engine, version, tools,
				firstParts(version, strings.Count(tools, ".")+1)))
		}
		notes = append(notes, k.VersionNotes(map[string]string{"version": version,
			"parameterGroupName": chosen["parameterGroupName"], ExtendedSupport: has[ExtendedSupport]})...)
	}
	return notes
}

// NoBackups returns the option that turns on the backups of a resource, and the value that it has now, if AWS takes
// none although nobody has chosen that. Otherwise option is "". chosen and has are as for Unchosen.
func (k Kind) NoBackups(chosen, has map[string]string) (option, off string) {
	switch {
	case (k.Service == Cache || k.Service == RDS) && chosen[BackupDays] == "" && has[BackupDays] == "0":
		return BackupDays, "0"
	case k.Service == Files && chosen[FileBackups] == "" && has[FileBackups] != "true": // the keys may not read it
		return FileBackups, "false"
	}
	return "", ""
}
