package manifest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/engines"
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
	switch rules := engines.Of(next.Resource).Versions; {
	case from.name != "" && to.name != "" && from.name != to.name && !rules.ReadsForks:
		return fmt.Sprintf("%s does not read the data of %s", to.name, from.name)
	case from.name != "" && to.name != "" && from.name != to.name: // their numbers cannot be compared
	case order < 0, order > 0 && !rules.ReadsOlder:
		return fmt.Sprintf("version %s does not read the data of version %s", to, from)
	case order > 0 && rules.Between != nil && rules.Between(from.version, to.version) != nil:
		skipped := program{version: rules.Between(from.version, to.version)}
		return fmt.Sprintf("version %s must come between %s and %s", skipped, from, to)
	case !rules.SortsWithLibc:
	case from.libc != "" && to.libc != "" && from.libc != to.libc:
		return fmt.Sprintf("%s sorts text differently than %s, which breaks indexes", to.libc, from.libc)
	case from.debian != 0 && to.debian != 0 && from.debian != to.debian:
		const sorts = "the C library of Debian %d may sort text differently than that of Debian %d"
		why := fmt.Sprintf(sorts+", which breaks indexes", to.debian, from.debian)
		if from.debian < len(debianNames) {
			why += "; choose a tag that ends in -" + debianNames[from.debian]
		}
		return why
	}
	return ""
}

// imageName and imageTag match what a command may name. They have no lengths, which would take milliseconds to
// compile at the start of each command.
var (
	imageName = pattern.New(`^[a-z0-9][\w.:/@-]*$`)
	imageTag  = pattern.New(`^\w[\w.-]*$`)
)

// CheckVersionOrImage returns an error unless a version is the tag of an image, and an image is the name of one. Each
// may be empty.
func CheckVersionOrImage(version, image string) error {
	switch {
	case version != "" && !imageTag.MatchString(version) || len(version) > 128:
		return api.Errorf(api.CodeInvalid, "version %.80q is not the tag of an image, such as 18", version)
	case image != "" && !imageName.MatchString(image) || len(image) > 255:
		return api.Errorf(api.CodeInvalid, "%.80q is not the name of an image, such as postgres:18", image)
	}
	return nil
}

// UpgradedImage returns the image that a resource is upgraded to: another one, or its own with a version as the tag.
func UpgradedImage(spec *api.ServiceSpec, version, image string) (string, error) {
	name := spec.Name.Resource()
	if (version == "") == (image == "") {
		return "", api.Errorf(api.CodeInvalid, "an upgrade of %s needs either a version or an image", name)
	}
	if err := CheckVersionOrImage(version, image); err != nil {
		return "", err
	}
	if version != "" {
		image, _, _ = strings.Cut(spec.Image, "@")
		image = strings.TrimSuffix(image, ":"+tag(image)) + ":" + version
	}
	next := *spec
	next.Image = image
	from, to := programOf(spec, nil), programOf(&next, nil)
	switch n := min(len(from.version), len(to.version)); {
	case image == spec.Image:
		return "", api.Errorf(api.CodeConflict,
			"resource %s runs %s already; to get its newest patch release, run: slipway resources upgrade %[1]s", name, image)
	case slices.Compare(to.version[:n], from.version[:n]) < 0:
		return "", api.Errorf(api.CodeConflict,
			"resource %s runs version %s, and %s is older; to undo an upgrade of the last day, find its generation "+
				"with slipway volumes, and type: slipway backups undo %[1]s --generation NUMBER", name, from, to)
	}
	return image, nil
}

// program is what is known of the server in an image. Each field may be empty.
type program struct {
	name    string
	version []int // the numbers that its data depend on
	libc    string
	debian  int // the release that its C library is from
}

// debianNames are the names of the releases of Debian, as tags have them.
var debianNames = []string{
	8: "jessie", 9: "stretch", 10: "buster", 11: "bullseye", 12: "bookworm", 13: "trixie", 14: "forky",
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
	versionInEnv = pattern.New(`^([A-Z]+)_VERSION=(?:\d+:)?(\d+)(?:\.(\d+))?`)
	// debianInEnv finds 12 in 17.2-1.pgdg120+1, and in 17.6-1.pgdg12+1.
	debianInEnv = pattern.New(`^PG_VERSION=.*pgdg(1\d|[89])`)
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
	} else if tag != "" && engines.IsOfficial(spec.Image) {
		p.libc = glibc
	}
	p.debian = max(0, slices.IndexFunc(debianNames, func(name string) bool {
		return name != "" && strings.HasSuffix("-"+tag, "-"+name)
	}))
	for _, variable := range env {
		if m := versionInEnv.FindStringSubmatch(variable); m != nil && isVersionVariable(m[1]+"_VERSION") {
			p.name, numbers = strings.ToLower(m[1]), m[1:]
		}
		if strings.HasPrefix(variable, "PG_SHA256=") { // of the source, which only the Alpine image compiles
			p.libc = musl
		} else if strings.HasPrefix(variable, "PG_VERSION=") && strings.Contains(variable, "pgdg") {
			p.libc = glibc
		}
		if m := debianInEnv.FindStringSubmatch(variable); m != nil {
			p.debian, _ = strconv.Atoi(m[1]) // it is digits
		}
	}
	for _, text := range numbers[min(1, len(numbers)):] {
		if n, err := strconv.Atoi(text); err == nil {
			p.version = append(p.version, n)
		}
	}
	if major := engines.Of(spec.Resource).Versions.Major; major != nil {
		p.version = major(p.version)
	}
	if len(p.version) > 0 && p.version[0] == 0 {
		p.version = nil
	}
	return p
}

// isVersionVariable reports whether a variable has the version of a server. The image may be that of another type.
func isVersionVariable(name string) bool {
	return slices.ContainsFunc(engines.All(), func(e *engines.Engine) bool { return e.Versions.Variable == name })
}

// tag returns the tag of an image, "" for none. A digest or the port of a registry is not a tag.
func tag(image string) string {
	image, _, _ = strings.Cut(image, "@")
	_, tag, _ := strings.Cut(image[strings.LastIndexByte(image, '/')+1:], ":")
	return tag
}
