package manifest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

// Follows reports whether the resource next can use the data of before, as far as the tags of their images tell.
func Follows(next, before *api.ServiceSpec) bool { return Misfit(next, before, nil, nil) == "" }

// Misfit says why the resource next cannot use the data of before; "" if it can, or if that is not known. The variables
// of their images, as NAME=value, tell more than tags such as latest. They may be nil.
func Misfit(next, before *api.ServiceSpec, nextEnv, beforeEnv []string) string {
	if next.Resource != before.Resource {
		return fmt.Sprintf("the type changes from %s to %s", before.Resource, next.Resource)
	}
	from, to := programOf(before, beforeEnv), programOf(next, nextEnv)
	n := min(len(from.version), len(to.version))
	order := slices.Compare(to.version[:n], from.version[:n])
	switch readsOld := resourceTemplates[next.Resource].readsOldData; {
	case from.name != "" && to.name != "" && from.name != to.name && resourceTemplates[next.Resource].scheme != "redis":
		return fmt.Sprintf("%s does not read the data of %s", to.name, from.name)
	case from.name != "" && to.name != "" && from.name != to.name: // their numbers cannot be compared
	case order < 0, order > 0 && !readsOld:
		return fmt.Sprintf("version %s does not read the data of version %s", to, from)
	case order > 0 && next.Resource == "mysql" && from.version[0] < 10 && skipsMySQL(from.version, to.version) != "":
		return fmt.Sprintf("version %s must come between %s and %s", skipsMySQL(from.version, to.version), from, to)
	case !readsOld && from.libc != "" && to.libc != "" && from.libc != to.libc:
		return fmt.Sprintf("%s sorts text differently than %s, which breaks indexes", to.libc, from.libc)
	}
	return ""
}

// skipsMySQL returns a version with long support that an upgrade of MySQL may not skip, but does; "" for none.
func skipsMySQL(from, to []int) string {
	for _, stop := range [][]int{{8, 0}, {8, 4}} {
		n := min(len(from), len(stop))
		if slices.Compare(from[:n], stop[:n]) < 0 && slices.Compare(to, stop) > 0 {
			return program{version: stop}.String()
		}
	}
	return ""
}

// program is what is known of the server in an image. Each field may be empty.
type program struct {
	name    string
	version []int // the numbers that its data depend on
	libc    string
}

// String returns the version.
func (p program) String() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(p.version), "[]"), " ", ".")
}

var (
	// versionInTag finds 17 in 17-3.5, and versionOfPostgres in 0.8.0-pg17.
	versionInTag      = pattern.New(`^(\d+)(?:\.(\d+))?`)
	versionOfPostgres = pattern.New(`(?:^|-)pg(\d+)()`)
	// versionInEnv matches the variable that each official image has.
	versionInEnv = pattern.New(`^(PG|MYSQL|MARIADB|REDIS|VALKEY)_VERSION=(?:\d+:)?(\d+)(?:\.(\d+))?`)
)

func programOf(spec *api.ServiceSpec, env []string) (p program) {
	const glibc, musl = "the C library of Debian", "the C library of Alpine"
	tag := tag(spec.Image)
	numbers := versionOfPostgres.FindStringSubmatch(tag)
	if numbers == nil {
		numbers = versionInTag.FindStringSubmatch(tag)
	}
	if strings.Contains(tag, "alpine") {
		p.libc = musl
	} else if tag != "" && officialImages.MatchString(spec.Image) {
		p.libc = glibc
	}
	for _, variable := range env {
		if m := versionInEnv.FindStringSubmatch(variable); m != nil {
			p.name, numbers = strings.ToLower(m[1]), m[1:]
		}
		if strings.HasPrefix(variable, "PG_SHA256=") { // of the source, which only the Alpine image compiles
			p.libc = musl
		} else if strings.HasPrefix(variable, "PG_VERSION=") && strings.Contains(variable, "pgdg") {
			p.libc = glibc
		}
	}
	for _, text := range numbers[min(1, len(numbers)):] {
		if n, err := strconv.Atoi(text); err == nil {
			p.version = append(p.version, n)
		}
	}
	if !resourceTemplates[spec.Resource].readsOldData && len(p.version) > 1 && p.version[0] != 9 {
		p.version = p.version[:1] // since Postgres 10, the second number counts fixes
	}
	if len(p.version) > 0 && p.version[0] == 0 {
		p.version = nil
	}
	return p
}

// tag returns the tag of an image, "" for none. A digest or the port of a registry is not a tag.
func tag(image string) string {
	image, _, _ = strings.Cut(image, "@")
	_, tag, _ := strings.Cut(image[strings.LastIndexByte(image, '/')+1:], ":")
	return tag
}
