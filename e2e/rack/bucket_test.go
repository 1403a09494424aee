package rack

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/rig"
	"slipway/e2e/s3"
)

// uploading is an app with a database and a volume.
const uploading = `resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
services:
  web:
    image: postgres:15
    command: sleep 100000
    deployment: {watch: 1}
    termination: {grace: 1}
    resources: [database]
    volumes: ["uploads:/uploads"]
    scale: {cpu: 20, memory: 64}
`

// bucket is a bucket under test.
type bucket struct {
	access rig.Bucket
	*s3.Server
	writes atomic.Int64
}

func newBucket(t *testing.T) *bucket {
	b := &bucket{Server: s3.New("backups", "ann", "secret")}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			b.writes.Add(1)
		}
		b.ServeHTTP(w, r)
	}))
	t.Cleanup(web.Close)
	b.access = rig.Bucket{BackupStore: api.BackupStore{Endpoint: web.URL, Bucket: "backups", AccessKey: "ann"}, SecretKey: "secret"}
	return b
}

// named returns the names of the files that match, sorted.
func (b *bucket) named(pattern string) []string {
	return slices.DeleteFunc(b.Names(), func(name string) bool { return !regexp.MustCompile(pattern).MatchString(name) })
}

// filled starts a rack with an app that has a row and an upload, and waits until the bucket has them.
func filled(t *testing.T) (*data, *bucket) {
	b := newBucket(t)
	d, access := filledInto(start(t), b.access)
	b.access = access
	return d, b
}

// filledInto is filled for any rack and bucket. It returns the bucket with its recovery key.
func filledInto(r *rack, b rig.Bucket) (*data, rig.Bucket) {
	d := &data{rack: r, app: "shop"}
	d.BaseImages("postgres")
	b = d.SetBucket(b)
	d.deploy(d.T.TempDir(), uploading)
	d.sql("CREATE TABLE orders (id int); INSERT INTO orders VALUES (1)")
	d.Must("exec", "web", "-a", d.app, "--", "sh", "-c", "echo a boat > /uploads/photo")
	written := time.Now()
	d.Must("volumes", "backup", "-a", d.app)
	d.AwaitBucket(written)
	return d, b
}

// exits checks the exit code of a command and what it has said.
func exits(t *testing.T, code int, texts ...string) func(string, int) {
	return func(said string, got int) {
		t.Helper()
		if t.Log(said); got != code {
			t.Fatalf("exit code %d, want %d", got, code)
		}
		for _, text := range texts {
			contains(t, "the command", said, text)
		}
	}
}

// TestRackComesBack: the only machine is destroyed, and one command brings back the app with its data.
func TestRackComesBack(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	d, b := filled(t)
	d.sql("INSERT INTO orders VALUES (2)") // in no backup
	written := time.Now()
	d.Await("the order in the bucket", time.Minute, func() (string, bool) {
		data := d.AwaitBucket(time.Time{}).Data
		return fmt.Sprint(data), data[0].Through.After(written)
	})
	d.Destroy()
	before := b.Files()
	exits(t, 0, "database of shop is back, from its archive", "App shop is ready")(d.ComeBack(b.access))

	d.hasShop("1,2")
	if nodes, err := d.Client.Nodes(t.Context()); err != nil || len(nodes) != 1 {
		t.Errorf("with a token of before, the nodes are %+v: %v", nodes, err)
	}
	d.AwaitBucket(time.Time{})
	after := b.Files()
	for name, content := range before {
		if !slices.Equal(after[name], content) {
			t.Errorf("the restored rack has changed %s", name)
		}
	}
}

// TestDrill: a drill passes without a write or a trace, and its apps reach nothing. It fails if the bucket is damaged.
// A restore then lets no service start without its data, and the advice works.
func TestDrill(t *testing.T) {
	need.Long(t)
	t.Parallel()
	d, b := filled(t)
	d.dump()
	d.AwaitBucket(time.Time{})
	scratch := filepath.Join(d.Dir, "drills")
	if err := os.Mkdir(scratch, 0o711); err != nil {
		t.Fatal(err)
	}
	exits(t, 0, "database of shop is back", "App shop is ready", "minutes")(
		d.In(b.access.Keys()).Slipway("rack", "drill", "--dir", scratch))
	d.Destroy()

	for _, name := range b.named(`/vault/wal/`) {
		b.Damage(name)
	}
	writes, closed := b.writes.Load(), watchScratch(t, scratch)
	exits(t, 1, "was not restored from its archive", "database of shop is back, from backup", "not with all")(
		d.FromBucket("drill", b.access, "--dir", scratch))
	if dir := closed(); b.writes.Load() != writes {
		t.Error("the drill has written to the bucket")
	} else if left, err := rig.Left(dir); err != nil || left != "" || len(globs(scratch+"/*")) > 0 {
		t.Errorf("the drill has left %s %s: %v", left, globs(scratch+"/*"), err)
	}

	for _, name := range b.named(`/vault/volumes/.*/packs/`) {
		b.Lose(name)
	}
	said, code := d.ComeBack(b.access)
	exits(t, 1, "web of shop is NOT back", "App shop is NOT ready")(said, code)
	if all, err := d.Services(t.Context(), "shop"); err != nil || all[0].Ready > 0 {
		t.Errorf("without its volume, the service is %+v: %v", all, err)
	}
	advice := regexp.MustCompile(`slipway (volumes give-up \w+ -a \w+)`).FindStringSubmatch(said)
	d.Must(append(strings.Fields(advice[1]), "--yes")...)
	d.Await("the service with an empty volume", time.Minute, func() (string, bool) {
		all, err := d.Services(t.Context(), "shop")
		return fmt.Sprint(all, err), err == nil && all[0].Ready == 1
	})
}

// watchScratch checks that the next scratch rack below a directory has no route to the outside. The function that it
// returns waits for that, and returns the directory of that rack.
func watchScratch(t *testing.T, parent string) func() string {
	found := make(chan string, 1)
	go func() {
		defer close(found)
		for ; t.Context().Err() == nil; time.Sleep(100 * time.Millisecond) { // polls
			for _, process := range globs("/proc/[0-9]*") {
				line, _ := os.ReadFile(process + "/cmdline") // it may have ended
				args := strings.Split(string(line), "\x00")
				if len(args) < 4 || args[1] != "dev" || !strings.HasPrefix(args[3], parent) {
					continue
				}
				theirs, _ := os.Readlink(process + "/ns/net")
				ours, _ := os.Readlink("/proc/self/ns/net")
				routes, err := os.ReadFile(process + "/net/route")
				if err != nil || theirs == ours || regexp.MustCompile(`(?m)^\S+\t00000000\t`).Match(routes) {
					t.Errorf("the scratch rack is in %s, with the routes %s: %v", theirs, routes, err)
				}
				found <- args[3]
				return
			}
		}
	}()
	return func() string { return <-found }
}

// bucketTrouble waits until the bucket has a trouble in a state, or none if that is "", and returns it.
func (r *rack) bucketTrouble(object, state string) (found api.Trouble) {
	r.T.Helper()
	r.Await(fmt.Sprintf("trouble %s %q", object, state), 30*time.Second, func() (string, bool) {
		all, err := r.Troubles(r.T.Context(), "")
		found = api.Trouble{}
		if i := slices.IndexFunc(all, func(t api.Trouble) bool { return t.Key == "bucket/"+object }); i >= 0 {
			found = all[i]
		}
		return fmt.Sprintf("%+v: %v", all, err), err == nil && found.State == state
	})
	return found
}

// follows types the first command of a trouble.
func (r *rack) follows(t api.Trouble) (string, int) {
	return r.Slipway(strings.Fields(t.Next[0])[1:]...)
}

// serverOnly starts a rack without nodes.
func serverOnly(t *testing.T) *rack {
	return &rack{Test: rig.Start(t, rig.Config{Place: rig.OnLoopback, Servers: 1})}
}

// TestBucketTroubles: what is wrong with the bucket is said, the advice works, and the rack catches up.
func TestBucketTroubles(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r, b := serverOnly(t), newBucket(t)
	r.BaseImages("busybox")
	if _, err := r.SetBackupStore(t.Context(), b.access.BackupStore, "secret"); err != nil { // as an older CLI does
		t.Fatal(err)
	}
	exits(t, 3, "has no state of the rack")(r.Slipway("rack", "drill"))
	exits(t, 0, "shown only once", "AGE-SECRET-KEY-1")(r.follows(r.bucketTrouble("key", "missing")))
	exits(t, 3, "--replace")(r.Slipway("rack", "bucket", "key"))
	r.bucketTrouble("key", "")
	r.AwaitBucket(time.Time{})

	b.Fail(s3.Full)
	r.Must("apps", "create", "shop")
	exits(t, 0, "it is full", "changes since")(r.follows(r.bucketTrouble("uploads", "failing")))
	b.Fail(s3.None)
	r.bucketTrouble("uploads", "")
	r.AwaitBucket(time.Time{})

	exits(t, 0)(r.Slipway("rack", "bucket", "check"))
	parts, states := b.named(`/images/`), b.named(`\.state$`)
	b.Damage(parts[0])
	b.Lose(parts[1])
	b.Damage(states[len(states)-1])
	exits(t, 1, "of an image", "the state of")(r.Slipway("rack", "bucket", "check"))
	damaged := r.bucketTrouble("contents", "damaged")
	contains(t, "the trouble", damaged.Summary, "found 3 files")
	r.AwaitBucket(time.Time{})
	exits(t, 0)(r.follows(damaged))
	r.bucketTrouble("contents", "")
}

// TestAnEmptiedBucket: the rack does not wait for its hourly check to report the loss, and to store everything again.
func TestAnEmptiedBucket(t *testing.T) {
	need.Long(t)
	r, b := serverOnly(t), newBucket(t)
	r.BaseImages("busybox")
	r.SetBucket(b.access)
	r.AwaitBucket(time.Time{})
	images := b.named(`/images/`)
	for _, name := range b.Names() {
		b.Lose(name)
	}
	r.Await("the images and a state", 2*time.Minute, func() (string, bool) {
		return fmt.Sprint(b.Names()), slices.Equal(b.named(`/images/`), images) && len(b.named(`\.state$`)) > 0
	})
	r.bucketTrouble("contents", "damaged")
	r.AwaitBucket(time.Time{})
	exits(t, 0)(r.Slipway("rack", "bucket", "check"))
}

// TestRacksInOneBucket: the recovery key finds its rack, a damaged state is passed over, and twins stay apart.
func TestRacksInOneBucket(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r, other, b := serverOnly(t), serverOnly(t), newBucket(t)
	other.Must("apps", "create", "foreign")
	other.SetBucket(b.access)
	r.Must("apps", "create", "shop")
	b.access = r.SetBucket(b.access)
	r.AwaitBucket(time.Time{})
	other.AwaitBucket(time.Time{})
	replaced := b.access
	b.access.RecoveryKey = regexp.MustCompile(`AGE-SECRET-KEY-\w+`).FindString(r.Must("rack", "bucket", "key", "--replace"))
	original := r.AwaitBucket(time.Time{})
	r.Await("end of the states for the old key", 10*time.Second, func() (string, bool) {
		return fmt.Sprint(b.Names()), len(b.named(original.Life+`/.*\.state$`)) == len(b.named(original.Key))
	})

	dir := filepath.Join(r.Dir, "twin")
	flags := []string{"--dir", dir, "--addr", ports.Addr(t), "--registry-addr", ports.Addr(t), "--raft-addr", ports.Addr(t)}
	restore := func(b rig.Bucket, more ...string) (string, int) {
		return r.FromBucket("restore", b, slices.Concat(flags, more, []string{"--server-only"})...)
	}
	mistyped, foreign := b.access, b.access
	mistyped.RecoveryKey = b.access.RecoveryKey[:len(b.access.RecoveryKey)-1]
	//lint:ignore SA1019 released versions read only backups with X25519 keys
	key, _ := age.GenerateX25519Identity() // it never fails
	foreign.RecoveryKey = key.String()
	exits(t, 2, "typing error")(restore(mistyped))
	exits(t, 1, "opens the newest state of no rack", original.Key)(restore(foreign))
	exits(t, 1, "opens the newest state of no rack")(restore(replaced))
	states := b.named(original.Key)
	b.Damage(states[len(states)-1])
	exits(t, 0, "is damaged, so the one before it is used", "if it still runs")(restore(b.access))
	exits(t, 1, "is not empty")(restore(b.access))

	server := exec.Command(filepath.Join(r.Tools, "slipwayd"), append([]string{"server"}, flags...)...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = server.Process.Kill(), server.Wait() }()
	r.Await("state of the twin", 30*time.Second, func() (string, bool) {
		return fmt.Sprint(b.Names()), len(b.named(original.Key)) >= len(states)+2
	})
	r.Slipway("rack", "bucket", "check") // it finds the damaged state, and need not wait a minute for the twin
	contains(t, "the trouble", r.bucketTrouble("twin", "shared").Evidence[0], original.Life)
	r.AwaitBucket(time.Time{})

	flags[1] = filepath.Join(r.Dir, "third")
	exits(t, 1, "2 racks with the same identity", "--life", original.Life)(restore(b.access))
	exits(t, 0, original.Life)(restore(b.access, "--life", original.Life))
	other.bucketTrouble("twin", "")
}
