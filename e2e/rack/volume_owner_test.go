package rack

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// volumeUsers has a service for each way in which a user meets a volume at a path that its image lacks. The hook of
// admin runs as root, and is the first to write to the shared volume.
const volumeUsers = `volumes: {media: {}}
services:
  named: {build: ., user: app, volumes: [/own, /full, "media:/media"], %[1]s}
  numeric: {build: ., user: "2000", volumes: ["media:/media", "media/thumbs:/thumbs"], %[1]s}
  admin: {build: ., volumes: [/keys, "media:/media"], hooks: {before-promote: [leave, /media/hook, x]}, %[1]s}
  prepared:
    {build: ., user: app, volumeOptions: [&claim {persistentVolumeClaim: {id: a, mountPath: /a}}], %[1]s,
     initContainer: {image: busybox, command: touch /a/init, volumeOptions: [*claim]}}
`

func newVolumesAreWritable(t *testing.T, r *rack) {
	const app = "writable"
	r.BaseImages("busybox")
	src := r.Source(app, fmt.Sprintf(volumeUsers, "scale: {cpu: 10, memory: 64}"))
	writeFile(t, src+"/passwd", "root:x:0:0::/:/testapp\napp:x:1000:1000::/:/testapp\n")
	writeFile(t, src+"/Dockerfile", "FROM scratch\nCOPY testapp /\nCOPY passwd /etc/\nENTRYPOINT [\"/testapp\"]\n")
	r.Must("deploy", src, "-a", app)
	for service, files := range map[string]string{
		"named": "/media/named /full/named", "numeric": "/media/numeric /thumbs/numeric", "prepared": "/a/main",
	} {
		for file := range strings.FieldsSeq(files) {
			r.Must("exec", service, "-a", app, "--", "/testapp", "leave", file, "x")
		}
	}

	onDisk := func(volume string) string {
		found := globs(r.node.Data + "/node/volumes/" + app + "*/*/" + volume + "*")
		if len(found) != 1 {
			t.Fatalf("the directories of volume %s are %q", volume, found)
		}
		return found[0]
	}
	if info, err := os.Stat(onDisk("keys")); err != nil || info.Mode().Perm() != 0o755 {
		t.Errorf("the volume of a service that runs as root is open to others: %v, %v", info, err)
	}
	empty, full := onDisk("own"), onDisk("full")
	if owner := ownerOf(t, empty); owner != 1000 {
		t.Errorf("a new volume belongs to user %d", owner)
	}
	for _, dir := range []string{empty, full} { // as version 0.5 created them
		if err := errors.Join(os.Chown(dir, 0, 0), os.Chmod(dir, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	r.Must("run", "named", "-a", app, "--", "leave", "/own/once", "x")
	r.Must("exec", "named", "-a", app, "--", "/testapp", "leave", "/own/named", "x")
	if info, err := os.Stat(full); err != nil || info.Mode().Perm() != 0o755 || ownerOf(t, full) != 0 {
		t.Errorf("a volume with data has changed its owner or its mode: %v, %v", info, err)
	}
}

func ownerOf(t *testing.T, path string) uint32 {
	t.Helper()
	var info syscall.Stat_t
	if err := syscall.Stat(path, &info); err != nil {
		t.Fatal(err)
	}
	return info.Uid
}
