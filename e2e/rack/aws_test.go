package rack

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// region returns the manifest of an app whose processes are the databases and caches of the simulated AWS. Databases
// take encrypted connections, as those of RDS do, and sessions takes no others.
func region(certificate string) string {
	const allow = "allow: [shop, books]"
	const tls = allow + ", configMounts: [{id: tls, dir: /tls, filename: pem}]"
	const database = `{image: 'postgres:15', environment: [POSTGRES_PASSWORD=master], scale: {cpu: 20, memory: 128}, ` + tls + `,
    command: "sh -c 'cp /tls/pem /tmp && chown postgres /tmp/pem && chmod 600 /tmp/pem && exec docker-entrypoint.sh postgres
      -c ssl=on -c ssl_cert_file=/tmp/pem -c ssl_key_file=/tmp/pem'"}`
	return fmt.Sprintf(`services:
  database: %s
  ledger: %[1]s
  orders: %[1]s
  stock: {image: mariadb, scale: {cpu: 20, memory: 256}, %s,
    environment: [MARIADB_ROOT_PASSWORD=master, MARIADB_DATABASE=master, MARIADB_USER=master, MARIADB_PASSWORD=master],
    command: "sh -c 'cp /tls/pem /tmp && chown mysql /tmp/pem && exec docker-entrypoint.sh mariadbd --log-bin
      --character-set-server=utf8mb4 --ssl-cert=/tmp/pem --ssl-key=/tmp/pem'"}
  cache: {image: 'redis:7', scale: {cpu: 20, memory: 32}, %s}
  sessions: {image: 'redis:7', scale: {cpu: 20, memory: 32}, %s,
    command: redis-server --port 0 --tls-port 6379 --tls-cert-file /tls/pem --tls-key-file /tls/pem --tls-auth-clients no}
configs:
  - {id: tls, value: %q}
`, database, tls, allow, tls, certificate)
}

// unsigned returns a certificate that no authority has signed, and its key.
func unsigned(t *testing.T) string {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	pair := s.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
}

// atAWS is a rack whose account is at a simulated AWS. What AWS holds works: the databases and caches run in the app
// region, and buckets keep objects.
type atAWS struct {
	*rack
	cloud   *awsfake.Cloud
	objects string      // the address of S3
	ledger  atomic.Bool // whether AWS is done with the database of this name
	src     string      // of the app shop
	web     *http.Client
}

func startAtAWS(t *testing.T) *atAWS {
	t.Helper()
	began := time.Now()
	a := &atAWS{rack: startWith(t, rig.Config{Servers: 1, Nodes: 1}), src: t.TempDir()}
	a.web = rig.HTTP(a.node.Host.Addr().String())
	a.BaseImages("mariadb", "postgres", "redis")
	writeFile(t, filepath.Join(a.src, "slipway.yml"), region(unsigned(t)))
	a.Must("deploy", a.src, "-a", "region")
	a.cloud = awsfake.New(func() time.Time { return began.Add(600 * time.Since(began)) }) // ten minutes in a second
	a.cloud.Run = a.run
	a.cloud.AddParameterGroup("trusting")
	a.objects = a.serve(a.cloud.Objects("shop", "hidden"))
	a.In(awsfake.SecretKey).Must("aws", "set", "--region", awsfake.Region, "--endpoint", a.serve(a.cloud),
		"--access-key", awsfake.AccessKey)
	return a
}

// serve serves a part of AWS where the rack and its processes reach it, and returns its URL.
func (a *atAWS) serve(h http.Handler) string {
	a.T.Helper()
	addr, err := a.Uplink()
	if err != nil {
		a.T.Fatal(err)
	}
	l, err := net.Listen("tcp", addr.String()+":0")
	if err != nil {
		a.T.Fatal(err)
	}
	s := &http.Server{Handler: h}
	go s.Serve(l) // until its Close
	a.T.Cleanup(func() { s.Close() })
	return "http://" + l.Addr().String()
}

// run makes a process of region the database or cache that the rack has asked for, with the password that it has chosen.
func (a *atAWS) run(i awsfake.Instance) (host string, port int) {
	service := strings.Split(i.ID, "-")[2] // slipway-shop-SERVICE-…
	if service == "ledger" && !a.ledger.Load() {
		return "", 0
	}
	// Nodes connect to it too, and they do not resolve the names of services.
	list, err := a.Processes(a.T.Context(), client.ProcessFilter{App: "region", Service: api.ServiceName(service)})
	if err != nil || len(list) == 0 {
		return "", 0 // AWS asks again
	}
	script := "" // which only shows that the process runs
	switch port = 6379; {
	case i.Engine == "postgres":
		port, script = 5432, fmt.Sprintf(`until pg_isready -qh 127.0.0.1; do sleep 0.1; done; psql -U postgres -v ON_ERROR_STOP=1 `+
			`-qc "CREATE ROLE %s LOGIN CREATEDB CREATEROLE PASSWORD '%s'" -c "CREATE DATABASE %s OWNER %[1]s"`, i.User, i.Password, i.Database)
	case i.Engine == "mariadb":
		port, script = 3306, mariaDB(i)
	case i.Password != "":
		script = "redis-cli -e --tls --insecure CONFIG SET requirepass " + i.Password
	}
	cmd := a.CLI(a.T.Context(), "exec", service, "-a", "region", "--", "sh", "-c", script)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() == shell.ExitUnavailable { // the server has restarted, and the node has yet to find it
		return "", 0
	}
	if err != nil {
		a.T.Errorf("%s does not run: %v\n%s", i.ID, err, out)
	}
	return list[0].Addr, port
}

// kinds has the resources of shop. Their images have the programs that the rack uses for exports.
var kinds = map[string]string{
	"cache": "type: elasticache-redis, image: 'redis:7', options: {encrypted: false}", "database": "type: rds-postgres, image: 'postgres:15'",
	"files": "type: s3", "ledger": "type: rds-postgres, image: 'postgres:15'",
	"sessions": "type: elasticache-redis, image: 'redis:7'",
}

// deploy deploys shop with some of its resources.
func (a *atAWS) deploy(flags []string, resources ...string) {
	a.T.Helper()
	manifest := "resources:\n"
	for _, name := range resources {
		manifest += "  " + name + ": {" + kinds[name] + "}\n"
	}
	writeFile(a.T, filepath.Join(a.src, "slipway.yml"), manifest+`environment: [AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL]
services:
  web:
    build: .
    port: 3000
    health: /health
    resources: [`+strings.Join(resources, ", ")+`]
    scale: {cpu: 20, memory: 64}
`)
	a.Must(append([]string{"deploy", a.src, "-a", "shop"}, flags...)...)
}

// keep lets the app store a text in a resource, unless it is empty, and returns what the app finds there then.
func (a *atAWS) keep(resource, text string) string {
	resp, err := a.web.Post("https://shop."+rig.Domain+"/"+resource, "text/plain", strings.NewReader(text))
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	kept, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return string(kept)
}

// finds waits until the app finds what it has stored in each resource.
func (a *atAWS) finds(kept map[string]string) {
	a.T.Helper()
	for resource, want := range kept {
		a.awaits(want+" in "+resource, 30*time.Second, func() (string, bool) {
			got := a.keep(resource, "")
			return got, got == want
		}, "why", "-a", "shop")
	}
}

// holds checks what AWS has: the resources with these names, and each once.
func (a *atAWS) holds(want string) {
	a.T.Helper()
	var names []string
	for _, id := range a.cloud.Names() {
		names = append(names, strings.Split(id, "-")[2])
	}
	if got := strings.Join(names, " "); got != want {
		a.T.Errorf("AWS has %q, not %q: %q", got, want, a.cloud.Names())
	}
}

// TestAppsKeepDataAtAWS: an app keeps data in databases, caches and a bucket at AWS, and knows them only from its
// variables. If the server dies while AWS creates a database, there is one in the end, and it has the password that the
// app gets. The data outlive the resource in the manifest, and the app. Databases move there from the rack, and back.
func TestAppsKeepDataAtAWS(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := startAtAWS(t)
	if err := programs.Build(a.src, "slipway/e2e/rack/keeper"); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(a.src, "Dockerfile"), "FROM postgres:15\nCOPY keeper /keeper\nCMD [\"/keeper\"]\n")
	a.Must("apps", "create", "shop")
	a.Must("env", "set", "AWS_ACCESS_KEY_ID=shop", "AWS_SECRET_ACCESS_KEY=hidden", "AWS_REGION="+awsfake.Region, "AWS_ENDPOINT_URL="+a.objects, "-a", "shop")
	a.deploy(nil, "cache", "database", "files", "sessions")
	kept := map[string]string{"cache": "a cart", "database": "an order over TLS", "files": "a picture", "sessions": "a user"}
	for resource, want := range kept {
		if got := a.keep(resource, strings.TrimSuffix(want, " over TLS")); got != want {
			t.Errorf("the app has stored %q in %s, and finds %q", want, resource, got)
		}
	}
	a.holds("cache database files sessions")

	a.diesMeanwhile()
	contains(t, "a database that the manifest has no more", a.Must("resources", "-a", "shop"), "detached")
	a.Must("releases", "rollback", "v2", "-a", "shop")
	a.finds(kept)
	contains(t, "the export", a.Must("resources", "export", "database", "-a", "shop"), "an order")
	if said, code := a.Slipway("resources", "backup", "database", "-a", "shop"); code == 0 || !strings.Contains(said, "is at AWS") {
		t.Errorf("a backup of a database at AWS: exit code %d\n%s", code, said)
	}
	contains(t, "the deletion of the app", a.Must("apps", "delete", "shop", "--yes"), "AWS keeps what it holds for shop")
	a.Must("apps", "undelete", "shop")
	a.finds(kept)
	a.Must("apps", "delete", "shop", "--yes")
	a.holds("cache database files ledger sessions")
	a.cloud.Empty() // AWS keeps buckets with objects
	for _, id := range a.cloud.Names() {
		a.Must("resources", "delete", id, "--yes", "-a", "shop")
	}
	a.Await("end of all that AWS had", 30*time.Second, func() (string, bool) {
		left := a.cloud.Names()
		return fmt.Sprint(left), len(left) == 0
	})
	a.movesDatabases()
}

// diesMeanwhile kills the server while AWS creates the ledger for a release that has no other database.
func (a *atAWS) diesMeanwhile() {
	a.T.Helper()
	a.deploy([]string{"--wait=false", "--yes"}, "cache", "files", "ledger")
	a.Await("ledger that AWS creates", 30*time.Second, func() (string, bool) {
		out := a.Must("aws")
		return out, regexp.MustCompile(`ledger.*creating`).MatchString(out)
	})
	a.Servers()[0].Kill()
	a.Launch()
	a.ledger.Store(true)
	a.awaits("entry in the ledger", time.Minute, func() (string, bool) {
		got := a.keep("ledger", "an entry")
		return got, got == "an entry over TLS"
	}, "why", "-a", "shop")
	a.holds("cache database files ledger sessions")
}
