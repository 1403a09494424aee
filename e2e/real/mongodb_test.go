package real

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// pushMongo puts images into the rack that have what the official one has: the server, its tools, its shell, its user.
func pushMongo(r *rig.Test, names ...string) {
	t, own := r.T, r.T.TempDir()
	writeFiles(t, own, map[string]string{
		"etc/passwd":      "root:x:0:0::/root:/bin/sh\nmongodb:*:999:65534::/data/db:/bin/sh\n",
		"usr/bin/mongosh": `#!/bin/sh` + "\n" + `exec node /opt/node_modules/.bin/mongosh "$@"`,
	})
	must(t, os.Chmod(own, 0o755))
	layers := []string{
		debianRoot(t), dirLayer(t, need.Conda(t, "mongodb=8.3.7", "mongo-tools=100.13.0", "nodejs=22"), "usr/local"),
		dirLayer(t, need.Npm(t, "mongosh@2.12.0")+"/node_modules", "opt/node_modules"), dirLayer(t, own, "."),
	}
	for _, name := range names {
		pushImage(r, name, v1.Config{Env: []string{"NAME=" + name}}, layers...)
	}
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
	}
}

// bank moves money between two accounts in transactions, and prints what they have.
const bank = `const client = new (require("mongodb").MongoClient)(process.env.DB_URL), accounts = client.db().collection("accounts");
const move = (amount, fails) => client.withSession(s => s.withTransaction(async session => {
	await accounts.updateOne({ name: "ann" }, { $inc: { has: -amount } }, { session, upsert: true });
	if (fails) throw new Error("refused");
	await accounts.updateOne({ name: "bob" }, { $inc: { has: amount } }, { session, upsert: true });
}));
const commands = {
	migrate: () => accounts.createIndex({ name: 1 }, { unique: true }),
	move: () => move(5).then(() => move(1000, true)).catch(e => { if (e.message != "refused") throw e }),
	async busy() { for (;;) await move(1), await move(-1) },
	async show() {
		const all = await accounts.find().sort({ name: 1 }).toArray();
		console.log(all.map(a => a.name + " " + a.has).join(", ") + "; indexes: " + (await accounts.indexes()).length);
	},
};
commands[process.argv[2]]().finally(() => client.close());
`

// TestMongoDB uses transactions, a backup under writes, a restore, an export and an import.
func TestMongoDB(t *testing.T) {
	need.Long(t)
	r, dir := rig.Start(t, rig.Config{Place: rig.InOneProcess}), t.TempDir()
	pushClients(r)
	pushMongo(r, "mongo:8.0", "mongo:8.3")
	writeFiles(t, dir, map[string]string{"bank.js": bank, "Dockerfile": "FROM clients\nCOPY bank.js /", "slipway.yml": `
resources: {db: {type: mongodb}}
services:
  web: {build: ., command: sleep infinity, init: true, resources: [db], hooks: {before-promote: node /bank.js migrate}}
`})
	r.Must("deploy", dir, "-a", "bank")
	do := func(command string) string {
		return r.Must("exec", "web", "-a", "bank", "--", "node", "/bank.js", command)
	}
	has := func(want ...string) {
		t.Helper()
		if got := strings.TrimSuffix(strings.TrimSpace(do("show")), "; indexes: 2"); !slices.Contains(want, got) {
			t.Fatalf("the accounts have %s, want %q", got, want)
		}
	}
	do("move")
	has("ann -5, bob 5")
	t.Log(r.Must("resources", "info", "db", "-a", "bank"))

	dump := filepath.Join(t.TempDir(), "dump")
	r.Must("resources", "export", "db", "-f", dump, "-a", "bank")
	busy := strings.Fields(r.Must("run", "web", "--detach", "-a", "bank", "--", "node", "/bank.js", "busy"))
	if said := r.Must("resources", "backup", "db", "-a", "bank"); !strings.Contains(said, "proved, 1 table with 2 rows") {
		t.Errorf("the backup: %s", said)
	}
	r.Must("ps", "stop", busy[len(busy)-1], "-a", "bank")
	piped := r.In("db.accounts.drop()\ndb.runCommand({nonsense: 1})\nprint(6 * 7)\n")
	if said, code := piped.Slipway("resources", "console", "db", "-a", "bank"); code != 1 || strings.Contains(said, "42\n") {
		t.Errorf("after an error, the console goes on or exits with %d: %s", code, said)
	}
	r.Must("resources", "restore", "db", "--yes", "-a", "bank")
	has("ann -5, bob 5", "ann -6, bob 6") // and no half of a transaction

	whole, err := os.ReadFile(dump)
	must(t, err)
	do("move")
	damaged := strings.Replace(string(whole), "bob", "bib", 1)
	for bad, want := range map[string]string{damaged: "CRC", string(whole[:len(whole)-20]): "not whole", "{}": "not an archive"} {
		if said, code := r.In(bad).Slipway("resources", "import", "db", "-a", "bank"); code == 0 || !strings.Contains(said, want) {
			t.Errorf("a bad dump gets %d, want %s: %s", code, want, said)
		}
	}
	has("ann -10, bob 10", "ann -11, bob 11")
	r.In(string(whole)).Must("resources", "import", "db", "-a", "bank")
	has("ann -5, bob 5")

	r.Must("deploy", dir, "--rehearse", "-a", "bank")
	r.Must("resources", "upgrade", "db", "--version", "8.3", "--yes", "-a", "bank")
	r.Must("restart", "db", "-a", "bank")
	r.Must("apps", "wait", "bank")
	do("move")
	has("ann -10, bob 10")
	r.Must("status", "-a", "bank")
}
