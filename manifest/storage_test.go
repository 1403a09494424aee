package manifest

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"slipway/api"
)

const (
	mediaResource = "resources: {media: {type: efs}}\n"
	efsAtMedia    = "volumeOptions: [{awsEfs: {id: media, mountPath: /srv/media}}]"
)

// storageOf describes what the services of a manifest mount.
func storageOf(m *Manifest) string {
	var all []string
	for _, s := range m.Services {
		for _, v := range s.Spec.Volumes {
			source := strings.TrimSuffix(v.Directory(1)+"/"+v.Sub, "/")
			if !v.Shared {
				source = string(s.Spec.Name) + "'s " + source
			}
			all = append(all, source+" at "+v.Path)
		}
		for _, mount := range s.Spec.Mounts {
			all = append(all, mount.Share+" at "+mount.Path)
		}
	}
	return strings.Join(all, ", ")
}

// releaseOf returns the release that a rack makes of a manifest.
func releaseOf(t *testing.T, text string, o Options) []*api.Release {
	t.Helper()
	m, err := Load(text, o)
	if err != nil {
		t.Fatal(err)
	}
	return []*api.Release{{Manifest: text, Services: m.Specs()}}
}

// storedBy05 returns the release that version 0.5.0 made of one of storageCases. The file has the services that its
// Load returned, without the fields that have nothing to do with storage.
func storedBy05(t *testing.T, name string) []*api.Release {
	t.Helper()
	text, err := os.ReadFile("testdata/storage-0.5.0.json")
	if err != nil {
		t.Fatal(err)
	}
	var services map[string][]api.ServiceSpec
	if err := json.Unmarshal(text, &services); err != nil || services[name] == nil {
		t.Fatalf("no services are stored for %q: %v", name, err)
	}
	return []*api.Release{{Manifest: storageCases()[name].text, Services: services[name]}}
}

// storageCase is a manifest with what it mounts in a new app, and in one that version 0.5 has deployed.
type storageCase struct {
	text            string
	aws             bool
	fresh, upgraded string
	// refusal is a part of the error for a new app, and warning a part of what the upgraded one is told.
	refusal, warning string
}

func storageCases() map[string]storageCase {
	web := func(keys string) string { return "services: {web: {" + keys + "}}" }
	two := func(keys string) string { return fmt.Sprintf("services: {web: {%s}, job: {%[1]s}}", keys) }
	handle := func(h string) string {
		return `volumeOptions: [{awsEfs: {id: a, mountPath: /a, volumeHandle: "` + h + `"}}]`
	}
	const claim = "stateful: true, volumeOptions: [{persistentVolumeClaim: {id: data, mountPath: /d, size: 1Gi}}"
	return map[string]storageCase{
		"efs in the rack": {text: mediaResource + two(`volumes: ["media:/data"]`),
			fresh: "efs-media at /data, efs-media at /data", upgraded: "web's media at /data, job's media at /data",
			warning: "declare media under volumes at the top"},
		"efs at AWS": {text: mediaResource + web(`volumes: ["media:/data"]`), aws: true,
			fresh: "media:/ at /data", upgraded: "web's media at /data", warning: "does not mount resource media"},
		"efs and stateful": {text: mediaResource + web(`stateful: true, volumes: ["media:/data"]`),
			refusal: "remove stateful", upgraded: "web's media@1 at /data", warning: "does not mount resource media"},
		"efs and a declared volume": {text: mediaResource + "volumes: {media: {}}\n" + web(`volumes: ["media:/data"]`),
			aws: true, refusal: "remove the resource", upgraded: "media at /data", warning: "remove the resource"},
		"awsEfs": {text: two(efsAtMedia),
			fresh:    "web's awsefs-media at /srv/media, job's awsefs-media at /srv/media",
			upgraded: "web's awsefs-media at /srv/media, job's awsefs-media at /srv/media"},
		"a directory as the handle": {text: two(handle("/[APP]/[SERVICE]")),
			fresh: "awsefs/app/web at /a, awsefs/app/job at /a", upgraded: "awsefs/app/web at /a, awsefs/app/job at /a"},
		"a handle beside volumes with data": {text: two("volumes: [/b], " + handle("/x")),
			fresh:    "b at /b, awsefs/x at /a, b at /b, awsefs/x at /a",
			upgraded: "web's b at /b, job's b at /b", warning: "declare a volume at the top"},
		"an access point": {text: web(handle("fs-0123abcd::fsap-0123abcd")),
			refusal: "write volumeHandle: SERVER:/DIRECTORY", warning: "names storage outside of the rack"},
		"the ID of a file system": {text: web(handle("fs-0123abcd:/x")),
			refusal: "a full host name", upgraded: "fs-0123abcd:/x at /a", warning: "a full host name"},
		"inside a volume": {text: web("volumes: [/srv], " + efsAtMedia),
			fresh:    "web's srv at /srv, web's awsefs-media at /srv/media",
			upgraded: "web's srv at /srv", warning: "would hide files"},
		"at the path of a volume": {text: web("volumes: [/srv/media], " + efsAtMedia),
			refusal:  "remove one of the two",
			upgraded: "web's srv-media at /srv/media", warning: "remove one of the two"},
		"copies on several nodes": {text: web("scale: 3, " + efsAtMedia),
			fresh: "web's awsefs-media at /srv/media", warning: "list the path under volumes"},
		"a claim": {text: web("scale: 3, " + claim + "]"),
			fresh: "web's claim-data@1 at /d", upgraded: "web's claim-data@1 at /d"},
		"a claim and awsEfs": {text: web(claim + ", {awsEfs: {id: a, mountPath: /a}}]"),
			refusal: "an NFS server", upgraded: "web's claim-data@1 at /d", warning: "cannot share a volume"},
		"a claim without a path": {text: web("volumeOptions: [{persistentVolumeClaim: data}]"),
			refusal: "mountPath: /data", warning: "no valid mountPath"},
		"only the init container": {text: web("initContainer: {command: x, " + efsAtMedia + "}"),
			refusal: "add that to the volumeOptions of the service", warning: "is not mounted"},
	}
}

// TestStorageOfANewApp: each spelling of storage is mounted, also in the following releases, or else refused.
func TestStorageOfANewApp(t *testing.T) {
	t.Parallel()
	for name, c := range storageCases() {
		o := Options{AWS: c.aws}
		for range 2 {
			m, err := Load(c.text, o)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if c.refusal != "" {
				mentions(t, fmt.Sprint(name, ": ", m.CheckNew()), c.refusal)
				break
			}
			if got := storageOf(m); got != c.fresh || m.CheckNew() != nil || len(m.Warnings) > 0 {
				t.Errorf("%s mounts %q, want %q; warnings: %v", name, got, c.fresh, m.Warnings)
			}
			o.Deployed = releaseOf(t, c.text, o)
		}
	}
}

// TestStorageOfAnUpgradedApp: an app of version 0.5 keeps deploying, and keeps the volumes that it has.
func TestStorageOfAnUpgradedApp(t *testing.T) {
	t.Parallel()
	for name, c := range storageCases() {
		o := Options{AWS: c.aws, Deployed: storedBy05(t, name)}
		for range 2 {
			m, err := Load(c.text, o)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if got := storageOf(m); got != c.upgraded || m.CheckNew() != nil {
				t.Errorf("%s mounts %q, want %q; error: %v", name, got, c.upgraded, m.CheckNew())
			}
			told := fmt.Sprint(m.Warnings)
			if !strings.Contains(told, c.warning) || c.warning == "" && len(m.Warnings) > 0 {
				t.Errorf("%s warns %s, want %q", name, told, c.warning)
			}
			o.Deployed = releaseOf(t, c.text, o)
		}
	}
}

// TestStorageAfterAChange: only what an app was deployed with is tolerated.
func TestStorageAfterAChange(t *testing.T) {
	t.Parallel()
	const listed = `services: {web: {volumes: ["media:/data"]}}`
	for name, c := range map[string]struct {
		before              []*api.Release
		text, want, refusal string
	}{
		"several copies get a new key": {before: releaseOf(t, "services: {web: {scale: 3}}", Options{}),
			text: "services: {web: {scale: 3, " + efsAtMedia + "}}", want: "web's awsefs-media at /srv/media"},
		"a renamed service": {before: storedBy05(t, "efs in the rack"),
			text: mediaResource + `services: {www: {renamedFrom: web, volumes: ["media:/data"]}}`,
			want: "www's media at /data"},
		"a resource takes the name of a volume": {before: releaseOf(t, listed, Options{}), text: mediaResource + listed,
			want: "web's media at /data", refusal: "does not mount resource media"},
		"a volume takes the path of awsEfs": {before: releaseOf(t, "services: {web: {"+efsAtMedia+"}}", Options{}),
			text: "services: {web: {volumes: [/srv/media], " + efsAtMedia + "}}",
			want: "web's srv-media at /srv/media", refusal: "remove one of the two"},
	} {
		m, err := Load(c.text, Options{Deployed: c.before})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := m.CheckNew(); storageOf(m) != c.want || (err != nil) != (c.refusal != "") {
			t.Errorf("%s mounts %q, want %q; error: %v", name, storageOf(m), c.want, err)
		}
		mentions(t, fmt.Sprint(m.CheckNew()), c.refusal)
	}
}

// TestAFileSystemStaysWhereItIs: neither a variable with the name of its URL nor a new account takes its files away.
func TestAFileSystemStaysWhereItIs(t *testing.T) {
	t.Parallel()
	const text = mediaResource + `services: {web: {volumes: ["media:/data"]}}`
	for aws, want := range map[bool]string{false: "efs-media at /data", true: "media:/ at /data"} {
		deployed := releaseOf(t, text, Options{AWS: aws})
		m, err := Load(text, Options{AWS: true, Deployed: deployed, Env: map[string]string{"MEDIA_URL": "/media/"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := storageOf(m); got != want || (m.Managed() != nil) != aws {
			t.Errorf("it mounts %q, want %q; AWS holds %v", got, want, m.Managed())
		}
	}
}

func TestNotesOnStorage(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"services: {web: {" + efsAtMedia + "}, job: {" + efsAtMedia + "}}":          "give both the same volumeHandle",
		mediaResource + "services: {web: {resources: [media], volumes: [/srv/up]}}": "that no service mounts",
	} {
		m, err := Load(text, Options{AWS: true})
		if err != nil || len(m.Warnings) > 0 { // validate --strict must not begin to refuse these
			t.Fatalf("%s: %v, %v", text, err, m)
		}
		mentions(t, strings.Join(m.Notes(), "\n"), want)
	}
}

func mentions(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("%q does not mention %q", text, want)
	}
}
