package oldrack

import (
	"slipway/api"
	"slipway/e2e/programs"
)

// The apps of each rack, with the first release that could store them.
const (
	// App has two releases, and the service web with a volume. From 0.2.0 it has the Redis cache and the Postgres
	// database with their backups, and a timer. From 0.3.0 it has a team, a domain, a job and a backup of the whole app.
	App api.AppName = "shop"
	// Site has one build from a Dockerfile. Its image is whole, and has Precious in a file.
	Site api.AppName = "site"
	// Deploying is in the middle of a deployment, whose copy has not passed its health check yet.
	Deploying api.AppName = "slow"
	// Deleted can be undeleted, and has Precious in File (0.2.0).
	Deleted api.AppName = "gone"
	// Shared is a Redis that is linked to Gated (0.2.0). Its password was changed afterwards (0.3.0).
	Shared api.AppName = "common"
	// Gated uses Shared (0.2.0). It needs approval, and a proposal to set WORDS to Precious is waiting (0.3.0).
	Gated api.AppName = "production"
	// Composed was deployed from ComposeSource (0.3.0).
	Composed api.AppName = "wiki"
	// Connected follows the branch trunk of acme/shop on a git host, which knows the rack by GitToken (0.3.0).
	Connected api.AppName = "notes"
	// Derived was deployed from DerivedSource, and then got the volume /uploads and the resource cache (0.4.0).
	Derived api.AppName = "blog"
	// Restoring has a restore of its volume that waits for a one-off process. The backup has Earlier in File (0.4.0).
	Restoring api.AppName = "files"
	// Robber has taken three addresses of Robbed, while that was deleted. Both have web and api (only 0.5.0).
	Robbed, Robber api.AppName = "later", "bb"
)

const (
	// File is in the volume of web. It has Precious, and in the backup of the volume Earlier.
	File = "/files/uploads/kept"
	// Precious is also the value of a variable, a value in each database, and a line in the log of web.
	Precious = "precious words"
	Earlier  = "earlier words"
	// Domain was added to App without a release.
	Domain   = "shop.example.com"
	GitToken = "token-of-the-rack"
	// BackupFile is in the folder backup. It is what slipway rack backup wrote before the unfinished work began.
	BackupFile = "rack.backup"
	Passphrase = "the passphrase of a stored rack"
)

// SettledApps returns the apps that exist and have no unfinished work.
func SettledApps(r programs.Release) []api.AppName {
	apps := []api.AppName{App, Site}
	if r.Since("0.2.0") {
		apps = append(apps, Shared, Gated)
	}
	if r.Since("0.3.0") {
		apps = append(apps, Composed, Connected)
	}
	if r.Since("0.4.0") {
		apps = append(apps, Derived)
	}
	return apps
}

// DerivedSource returns the files of an app without a manifest, by name.
func DerivedSource() map[string]string {
	return map[string]string{"Dockerfile": `FROM busybox
COPY index.html /www/
EXPOSE 8000
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
`, "index.html": Precious}
}

// ComposeSource returns the files of a Compose app, by name. It has a named volume, and one that begins with files.
func ComposeSource() map[string]string {
	return map[string]string{"compose.yaml": `services:
  web:
    image: busybox
    command: [httpd, -f, -p, "8000", -h, /pages]
    ports: ["8000:8000"]
    environment: {WORDS: "${WORDS}"}
    volumes: ["files:/files", "./pages:/pages"]
    stop_grace_period: 1s
volumes:
  files:
`, ".env": "WORDS=" + Precious + "\n", "pages/index.html": Precious}
}
