package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// nfsTools returns the directory into which NFS-Ganesha and libnfs are unpacked.
func (r shared) nfsTools() string {
	return need.Unpacked(r.T, "nfs-ganesha", "nfs-ganesha-mem", "libnfs-utils", "libnfs13")
}

// sends gives a database of blog some bytes from a process, as printf writes them, and returns the answer.
func (r shared) sends(from api.ProcessInfo, resource, text string) string {
	r.T.Helper()
	port := map[string]int{"database": 5432, "queue": 6379, "cache": 11211}[resource]
	for _, to := range r.servicesOfBlog() {
		if string(to.Service) == "resource-"+resource {
			return r.run(from, fmt.Sprintf("printf '%s' | timeout 20 nc %s %d", text, to.Addr, port))
		}
	}
	r.T.Fatalf("blog has no %s: %s", resource, r.processesOfBlog())
	return ""
}

func (r shared) console(resource, input string) string {
	r.T.Helper()
	return r.In(input+"\n").Must("resources", "console", resource, "-a", "blog")
}

func (r shared) fillDatabases() {
	r.console("database", "create table posts as select 'first-post' as title;")
	r.console("queue", "set title first-post")
	r.mentions(r.sends(r.copies("blog")[0], "cache", `set title 0 0 10\r\nfirst-post\r\nquit\r\n`), "STORED")
}

// hasItsData checks that the databases of blog have what they got, and that Postgres can still write.
func (r shared) hasItsData() {
	r.T.Helper()
	r.mentions(r.console("database", "update posts set title = title returning title;"), "first-post")
	r.mentions(r.console("queue", "get title"), "first-post")
	r.mentions(r.sends(r.copies("blog")[0], "cache", `get title\r\nquit\r\n`), "first-post")
}

// databases speaks the protocol of each. Blog itself gets an answer, so the refusal is that of the rack.
func (r shared) databases() {
	const startup = `\0\0\0\20\0\3\0\0user\0x\0\0X` // Postgres asks the user x for a password
	for _, c := range []struct{ resource, question, answer, harm string }{
		{"cache", `get title\r\nquit\r\n`, "first-post", `set title 0 0 3\r\nred\r\nflush_all\r\nquit\r\n`},
		{"queue", `ping\r\nquit\r\n`, "NOAUTH", `flushall\r\nquit\r\n`},
		{"database", startup, "SCRAM-SHA-256", startup},
	} {
		for _, p := range r.copies("blog") {
			r.mentions(r.sends(p, c.resource, c.question), c.answer)
		}
		for _, p := range append(r.copies("shop"), r.copies("wiki")...) {
			r.mentions(r.sends(p, c.resource, c.harm), refused)
		}
	}
}

const ganesha = `NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; Plugins_Dir = %q; }
NFSV4 { Graceless = true; RecoveryRoot = %q; Only_Numeric_Owners = true; UseGetpwnam = true; }
NFS_KRB5 { Active_krb5 = false; }
MEM { Inode_Size = 4096; }
EXPORT {
	Export_Id = 1; Path = /blue; Pseudo = /blue; Access_Type = None; Squash = No_Root_Squash; SecType = sys;
	FSAL { Name = MEM; }
	CLIENT { Clients = %s, %s; Access_Type = RW; }
}
`

// startNFS starts an NFS server on the host of the rack's server, which exports /blue to the nodes. It returns the URL
// of a file there that has a text, and the directory of the libraries.
func (r shared) startNFS(text string) (url, lib string) {
	tools := r.nfsTools()
	found, _ := filepath.Glob(filepath.Join(tools, "usr/lib/*/libnfs.so.*"))
	if len(found) == 0 {
		r.T.Fatal("the packages of NFS have no libnfs")
	}
	host, dir, nodes := r.Servers()[0].Host, r.T.TempDir(), r.Nodes()
	lib, url = filepath.Dir(found[0]), "nfs://"+host.Addr().String()+"/blue/orders?version=4"
	path := fmt.Sprintf("LD_LIBRARY_PATH=%s:%[2]s/usr/lib/ganesha:%[2]s/usr/lib:%[2]s/lib/%s", lib, tools, filepath.Base(lib))
	r.must(os.WriteFile(dir+"/conf", fmt.Appendf(nil, ganesha, lib+"/ganesha", dir, nodes[0].Host.Addr(), nodes[1].Host.Addr()), 0o600))
	r.must(os.WriteFile(dir+"/orders", []byte(text), 0o644))
	server := host.Command(r.T.Context(), "env", path, tools+"/usr/bin/ganesha.nfsd", "-F", "-f", dir+"/conf", "-L", dir+"/log", "-p", dir+"/pid")
	r.must(server.Start())
	r.T.Cleanup(func() { server.Wait() })
	r.Await("the NFS server", time.Minute, func() (string, bool) {
		log, _ := os.ReadFile(dir + "/log")
		return string(log), strings.Contains(string(log), "SERVER INITIALIZED")
	})
	if out, err := nodes[0].Host.Command(r.T.Context(), "env", path, tools+"/usr/bin/nfs-cp", dir+"/orders", url).CombinedOutput(); err != nil {
		r.T.Fatalf("nfs-cp: %v\n%s", err, out)
	}
	return url, lib
}

// nfs lets team red try to read a file of team blue: by a mount, from a process, and from a build. The app without a
// team can read it, because the server takes it for its node.
func (r shared) nfs() {
	const secret = "the orders of team blue"
	url, lib := r.startNFS(secret)
	at, read := r.Servers()[0].Host.Addr().String(), "timeout 20 nfs-cat '"+url+"'"
	r.Must("teams", "set", "blue", "--nfs", at+":/blue")
	r.refuses("services:\n  web:"+serves+"    volumeOptions:\n      - nfs: {server: "+at+", path: /blue, mountPath: /data}\n",
		"no NFS directory of team red")

	dir := r.source("reader", "services:\n  web:"+strings.Replace(serves, "image: busybox", "build: .", 1))
	for name, from := range map[string]string{"nfs-cat": r.nfsTools() + "/usr/bin", "libnfs.so.13": lib} {
		content, err := os.ReadFile(filepath.Join(from, name))
		r.must(err)
		r.must(os.WriteFile(filepath.Join(dir, name), content, 0o755))
	}
	r.must(os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM redis\nENTRYPOINT []\nCOPY nfs-cat /usr/bin/\n"+
		"COPY libnfs.so.13 /usr/lib/\nRUN "+read+" >/built 2>&1 || true\n"), 0o644))
	if out, err := r.as("red", "deploy", dir, "-a", "reader"); err != nil {
		r.T.Fatalf("%v\n%s", err, out)
	}
	r.Must("deploy", dir, "-a", "archive")
	for _, p := range r.copies("archive") {
		r.mentions(r.run(p, read), secret)
	}
	for _, p := range r.copies("reader") {
		for _, line := range []string{read, "cat /built"} {
			if got := r.run(p, line); strings.Contains(got, secret) || !strings.Contains(got, "Failed to mount") {
				r.T.Errorf("%s on %s: %s", line, p.Node, got)
			}
		}
	}
	r.must(r.DeleteApp(r.T.Context(), "reader"))
	r.must(r.DeleteApp(r.T.Context(), "archive"))
}
