// Package values checks and parses the scalars of a manifest.
package values

import (
	"maps"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/api/pattern"
)

// The checks of scalars. The reasons that they return never repeat the text, which may be a value of the environment.

// The largest accepted values, so that no sum of them overflows.
const (
	CountMax  = 10_000           // copies of a service
	MemoryMax = 16 * 1024 * 1024 // MB: 16 TiB
)

// Schemes are those of a port.
var Schemes = []string{"http", "https", "grpc", "secure-grpc"}

var (
	labelRule = pattern.New(`^[a-z][a-z0-9-]*$`)
	envRule   = pattern.New(`^[A-Za-z_][A-Za-z0-9_.-]*$`)
	wordRule  = pattern.New(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)
	capRule   = pattern.New(`^(CAP_)?[A-Z][A-Z_]*$`)
	zoneRule  = pattern.New(`^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+)*$`)
	rangeRule = pattern.New(`^([0-9]{1,9})(?:-([0-9]{1,9}))?$`)
	sizeRule  = pattern.New(`^([0-9]{1,12})(Ki|Mi|Gi|Ti|k|K|M|G|T)?$`)
	// imageRule follows distribution's reference grammar: host, path, tag, digest.
	imageRule = pattern.New(`^([A-Za-z0-9.-]+(:[0-9]{1,5})?/)?[a-z0-9]+((\.|_|__|-+|/)[a-z0-9]+)*` +
		`(:[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(@sha256:[0-9a-f]{64})?$`)
)

// Below accepts a relative path that does not leave its base directory.
func Below(s string) (why string, ok bool) {
	switch {
	case strings.HasPrefix(s, "/"):
		return "it is absolute", false
	case slices.Contains(strings.Split(s, "/"), ".."):
		return "it leads out with ..", false
	}
	return "", s != "" && !HasControl(s) && len(s) < 4096
}

// ImageRef accepts a reference to an image, except those in the registry of the rack itself.
func ImageRef(s string) (why string, ok bool) {
	if strings.HasPrefix(s, api.RackHost) && s != api.BoxImage {
		return "it is in the rack's own registry, use build or the image's origin", false
	}
	return "", imageRule.MatchString(s) && len(s) < 512
}

// URLPath accepts a path with an optional query. It refuses a full URL, and characters that could end a request line.
func URLPath(s string) (why string, ok bool) {
	switch {
	case strings.Contains(s, "://"):
		return "it is a full URL, write only its path", false
	case !strings.HasPrefix(s, "/") || strings.HasPrefix(s, "//"):
		return "it must begin with one /", false
	case HasControl(s) || strings.Contains(s, " "):
		return "it contains a space or a control character", false
	}
	_, err := url.ParseRequestURI(s)
	return "", err == nil && len(s) < 2048
}

// Word accepts letters and digits, with dots, dashes and underscores between them.
func Word(s string) bool { return wordRule.MatchString(s) }

// Label accepts lower-case letters, digits and dashes, after a letter.
func Label(s string) bool { return labelRule.MatchString(s) }

// EnvName accepts the name of a variable that a process can get.
func EnvName(s string) bool { return envRule.MatchString(s) }

// Protocol accepts those of the ports that are not for HTTP.
func Protocol(s string) bool { return strings.EqualFold(s, "tcp") || strings.EqualFold(s, "udp") }

// Host accepts a host name in the form that the rack stores.
func Host(s string) bool {
	stored, err := hostname.Parse(s)
	return err == nil && stored == s
}

// PoolName accepts the name of a pool.
func PoolName(s string) bool { return api.CheckName("pool", s) == nil }

// Capability accepts a Linux capability.
func Capability(s string) bool { return capRule.MatchString(s) }

// Timezone accepts what looks like the name of a time zone.
func Timezone(s string) bool { return zoneRule.MatchString(s) }

// PortNumber accepts a port from 1 to 65535.
func PortNumber(s string) bool {
	_, ok := ParsePort(s)
	return ok
}

// Concurrency accepts what a timer does if its last run goes on.
func Concurrency(s string) bool {
	return slices.Contains([]string{"allow", "forbid", "replace"}, strings.ToLower(s))
}

// CountRange accepts what ParseRange does.
func CountRange(s string) bool {
	_, _, ok := ParseRange(s)
	return ok
}

// Size accepts what ParseSize does.
func Size(s string) bool {
	_, ok := ParseSize(s)
	return ok
}

// LogSize accepts sizes that hold at least one file of a log.
func LogSize(s string) bool {
	size, ok := ParseSize(s)
	return ok && size >= 16*api.MiB
}

// ShareSize accepts sizes that Azure allows for a premium file share.
func ShareSize(s string) bool {
	size, ok := ParseSize(s)
	return ok && size >= 100*api.GiB
}

// Webhook accepts an https URL without a password.
func Webhook(s string) bool {
	u, err := url.Parse(s)
	return err == nil && u.Scheme == "https" && u.Host != "" && u.User == nil
}

// Adjustment accepts a number above 0, at most 100.
func Adjustment(s string) bool {
	v, err := strconv.ParseFloat(s, 64)
	return err == nil && v > 0 && v <= 100
}

// Positive accepts a number above 0.
func Positive(s string) bool {
	v, err := strconv.ParseFloat(s, 64)
	return err == nil && v > 0 && v <= 1e12
}

// ParseFlag parses a boolean of YAML 1.1 (type repository, bool): y, yes, on, true and their opposites, in lower case,
// upper case or capitalised.
func ParseFlag(s string) (value, ok bool) {
	low := strings.ToLower(s)
	if s != low && s != strings.ToUpper(s) && s != strings.ToUpper(low[:1])+low[1:] {
		return false, false
	}
	switch low {
	case "y", "yes", "on", "true":
		return true, true
	case "n", "no", "off", "false":
		return false, true
	}
	return false, false
}

// Selector returns the query for the sum of a metric with some labels, or "" without a name.
func Selector(name string, labels map[string]string) string {
	if name == "" {
		return ""
	}
	var pairs []string
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, label+"="+strconv.Quote(labels[label]))
	}
	return "sum(" + name + "{" + strings.Join(pairs, ",") + "})"
}

// SchemePort accepts 9000 and https:9000.
func SchemePort(s string) bool {
	if scheme, number, ok := strings.Cut(s, ":"); ok {
		return slices.Contains(Schemes, scheme) && PortNumber(number)
	}
	return PortNumber(s)
}

// HTTPURL accepts an http or https URL.
func HTTPURL(s string) bool {
	u, err := url.Parse(s)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}

// Latency reports whether s is a time that routers can measure: their largest bucket ends at a minute.
func Latency(s string) bool {
	d, err := time.ParseDuration(s)
	return err == nil && d >= time.Millisecond && d < time.Minute
}

// GracePeriod accepts a duration up to an hour.
func GracePeriod(s string) bool {
	d, err := time.ParseDuration(s)
	return err == nil && d >= 0 && d <= time.Hour
}

// HasControl reports whether s has control characters or line ends.
func HasControl(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool {
		return r < ' ' || r == 0x7f || r == 0x85 || r == 0x2028 || r == 0x2029
	})
}

// ParsePort parses a port number from 1 to 65535.
func ParsePort(s string) (int, bool) {
	v, err := strconv.ParseUint(s, 10, 16)
	return int(v), err == nil && v > 0 && s[0] != '0'
}

// ParseRange parses "3" or "1-5".
func ParseRange(s string) (low, high int, ok bool) {
	m := rangeRule.FindStringSubmatch(s)
	if m == nil {
		return 0, 0, false
	}
	low, _ = strconv.Atoi(m[1])
	high = low
	if m[2] != "" {
		high, _ = strconv.Atoi(m[2])
	}
	return low, high, low <= CountMax && high <= CountMax
}

// ParseSize parses a size with a Kubernetes suffix: Ki, Mi, Gi and Ti are powers of 1024, k, M, G and T powers of
// 1000.
func ParseSize(s string) (api.Bytes, bool) {
	m := sizeRule.FindStringSubmatch(s)
	if m == nil {
		return 0, false
	}
	v, _ := strconv.ParseInt(m[1], 10, 64)
	unit := map[string]api.Bytes{
		"": 1, "Ki": api.KiB, "Mi": api.MiB, "Gi": api.GiB, "Ti": api.TiB,
		"k": 1e3, "K": 1e3, "M": 1e6, "G": 1e9, "T": 1e12,
	}[m[2]]
	most := api.Bytes(MemoryMax) * api.MiB
	if api.Bytes(v) > most/unit {
		return 0, false
	}
	return api.Bytes(v) * unit, true
}

// ParseNet parses a CIDR range. A single address becomes a range of one.
func ParseNet(s string) (string, bool) {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.Masked().String(), true
	}
	if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" {
		return netip.PrefixFrom(a, a.BitLen()).String(), true
	}
	return "", false
}

// CleanAbs reports whether s is an absolute path in its shortest form, except for a trailing slash.
func CleanAbs(s string) bool {
	return path.IsAbs(s) && !HasControl(s) && (s == "/" || path.Clean(s) == strings.TrimSuffix(s, "/")) && len(s) < 4096
}

// ParseBytes parses a size as people type it: 10MB, 10 m, 10MiB. All of them are powers of 1024.
func ParseBytes(s string) (api.Bytes, bool) {
	s = strings.ToUpper(strings.Join(strings.Fields(s), ""))
	s = strings.TrimSuffix(strings.TrimSuffix(s, "B"), "I")
	if s != "" && strings.ContainsAny(s[len(s)-1:], "KMGT") {
		s += "i"
	}
	return ParseSize(s)
}

var rateRule = pattern.New(`^([1-9][0-9]{0,6}) ?(?:r?/|per) ?(s|sec|second|m|min|minute|h|hour)$`)

// ParseRate parses a rate such as 10/s, 600/m or 5000/h. It returns the time for one, and how many there are.
func ParseRate(s string) (every time.Duration, count int, ok bool) {
	m := rateRule.FindStringSubmatch(strings.ToLower(strings.TrimSpace(s)))
	if m == nil {
		return 0, 0, false
	}
	count, _ = strconv.Atoi(m[1])
	period := map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour}[m[2][0]]
	return period / time.Duration(count), count, true
}

var (
	// answered are the statuses with which routers answer requests for a service themselves.
	answered  = []string{"401", "403", "408", "413", "429", "502", "503", "504", "4xx", "5xx"}
	pageFiles = []string{".html", ".htm", ".txt", ".json"}
)

// ErrorStatus parses a status or class for which routers have a page.
func ErrorStatus(s string) (string, bool) {
	s = strings.ToLower(strings.TrimSpace(s))
	return s, slices.Contains(answered, s)
}

// PageFile reports whether a text is the name of a file with a page, not the page.
func PageFile(s string) bool {
	return !strings.ContainsAny(s, "<\n") && slices.Contains(pageFiles, strings.ToLower(path.Ext(s)))
}

var (
	hashRule     = pattern.New(`^\$2[abxy]?\$([0-9]{2})\$[./A-Za-z0-9]{53}$`)
	variableRule = pattern.New(`^[A-Z_][A-Z0-9_]*$`)
)

// hashCostMax is the highest cost of a hash. A comparison then needs a quarter of a second of a processor.
const hashCostMax = 12

// PasswordHash reports whether a text is a bcrypt hash, and whether routers can afford it.
func PasswordHash(s string) (hash, affordable bool) {
	m := hashRule.FindStringSubmatch(s)
	if m == nil {
		return false, false
	}
	cost, _ := strconv.Atoi(m[1])
	return true, cost >= 4 && cost <= hashCostMax
}

// Variable accepts what is certainly meant as the name of a variable, and not as a password.
func Variable(s string) bool { return variableRule.MatchString(s) }
