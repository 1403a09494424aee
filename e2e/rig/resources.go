package rig

import (
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/manifest"
)

// ResourceImage pushes a stand-in for the official image of a type of resource, under the name that the type uses by
// default, and returns that name. For a type that slipbox serves, it builds slipbox and returns "".
func (r *Test) ResourceImage(kind string) (name string) {
	r.T.Helper()
	described, err := manifest.TypeOf(kind)
	r.check(err)
	at := slices.IndexFunc(described.Options, func(o manifest.Option) bool { return o.Name == "image" })
	if at < 0 {
		programs.Box(r.T)
		return ""
	}
	name = described.Options[at].Default
	r.push(name, r.standIn(kind))
	return name
}

func (r *Test) standIn(kind string) v1.Image {
	r.T.Helper()
	switch kind {
	case "postgres":
		return r.likePostgres18(r.fromDebian(kind))
	case "mysql":
		return r.fromConda(mysqlImage("8.4"))
	case "valkey":
		return r.fromConda(valkeyImage)
	case "postgis":
		return r.likePostgres18(r.fromConda(postgisImage))
	case "mongodb":
		return r.fromConda(mongoImage(need.Npm(r.T, "mongosh@2.12.0")))
	}
	if !slices.Contains(images.Services(), kind) {
		need.Missing(r.T, "an image for the type %s: add one to e2e/rig/resources.go", kind)
	}
	return r.fromDebian(kind)
}

// likePostgres18 gives an image the data directory and the volume that the official ones have since Postgres 18. A
// process that relies on the image's PGDATA then misses the resource's data.
func (r *Test) likePostgres18(image v1.Image) v1.Image {
	r.T.Helper()
	file, err := image.ConfigFile()
	r.check(err)
	config := file.Config
	others := slices.DeleteFunc(slices.Clone(config.Env), func(v string) bool { return strings.HasPrefix(v, "PGDATA=") })
	config.Env = append(others, "PGDATA=/var/lib/postgresql/18/docker")
	config.Volumes = map[string]struct{}{"/var/lib/postgresql": {}}
	image, err = mutate.Config(image, config)
	r.check(err)
	return image
}

// MySQLImage pushes an image of a version of MySQL, which Debian does not have.
func (r *Test) MySQLImage(version string) {
	r.T.Helper()
	r.push("mysql:"+version, r.fromConda(mysqlImage(version)))
}

const entrypoint = "usr/local/bin/docker-entrypoint.sh"

func mysqlImage(version string) condaImage {
	return condaImage{
		base: "mariadb", name: "mysql", version: version,
		packages: []string{"mysql-server=" + version, "mysql-client=" + version},
		files: map[string]string{
			entrypoint: mysqlEntry, "etc/my.cnf": mysqlConfig,
			"usr/bin/.wh.mariadb": "", "usr/bin/.wh.mariadb-dump": "", "etc/mysql/.wh.my.cnf": "",
		},
		change: func(c *v1.Config) { c.Cmd = []string{"mysqld"} },
	}
}

// mysqlConfig stands in for the configuration of Oracle's packages. Those of conda-forge have none.
const mysqlConfig = `[mysqld]
host-cache-size=0
skip-name-resolve
datadir=/var/lib/mysql
socket=/var/run/mysqld/mysqld.sock
secure-file-priv=/var/lib/mysql-files
user=mysql
pid-file=/var/run/mysqld/mysqld.pid

[client]
socket=/var/run/mysqld/mysqld.sock
`

// mysqlEntry does for MySQL what the entrypoint of the official image does.
const mysqlEntry = `#!/bin/sh
set -e
case $1 in -*) ;; mysqld) shift ;; *) exec "$@" ;; esac
own='/var/run/mysqld /var/lib/mysql /var/lib/mysql-files'
mkdir -p $own
chown -R mysql $own
if [ ! -d /var/lib/mysql/mysql ]; then
	cat >/var/run/mysqld/first.sql <<END
ALTER USER root@localhost IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
CREATE USER IF NOT EXISTS root@'${MYSQL_ROOT_HOST:-%}' IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
GRANT ALL ON *.* TO root@'${MYSQL_ROOT_HOST:-%}' WITH GRANT OPTION;
CREATE DATABASE $MYSQL_DATABASE;
CREATE USER $MYSQL_USER IDENTIFIED BY '$MYSQL_PASSWORD';
GRANT ALL ON $MYSQL_DATABASE.* TO $MYSQL_USER;
END
	mysqld "$@" --initialize-insecure --init-file=/var/run/mysqld/first.sql
fi
exec mysqld "$@"
`

var valkeyImage = condaImage{
	base: "redis", name: "valkey", version: "9.0.3", packages: []string{"valkey-server=9.0.3"},
	files: map[string]string{
		entrypoint: valkeyEntry, "etc/passwd": passwd("valkey"),
		"usr/bin/.wh.redis-server": "", "usr/bin/.wh.redis-cli": "", "usr/bin/.wh.redis-check-rdb": "",
	},
	change: func(c *v1.Config) { c.Cmd = []string{"valkey-server"} },
}

const valkeyEntry = `#!/bin/sh
case $1 in -* | *.conf) set -- valkey-server "$@" ;; valkey-server) ;; *) exec "$@" ;; esac
chown -R valkey .
exec su -s /bin/sh -c 'exec "$0" "$@"' -- valkey "$@" --protected-mode no
`

// postgisImage creates a template and the extensions at its start, as the official image of PostGIS 3.7 does.
var postgisImage = condaImage{
	base: "postgres", name: "postgis", version: "17", packages: []string{"postgresql=17", "postgis"},
	files: map[string]string{"docker-entrypoint-initdb.d/10_postgis.sh": `#!/bin/sh
set -e
export PGUSER="$POSTGRES_USER"
psql -c 'CREATE DATABASE template_postgis IS_TEMPLATE true' "$POSTGRES_DB"
for database in template_postgis "$POSTGRES_DB"; do
	psql -c 'CREATE EXTENSION postgis; CREATE EXTENSION postgis_topology; CREATE EXTENSION fuzzystrmatch' "$database"
done
`},
}

// mongoImage takes the directory into which npm has installed MongoDB's shell.
func mongoImage(shell string) condaImage {
	return condaImage{
		base: "redis", name: "mongo", version: "8.3.7", dirs: []string{shell},
		packages: []string{"mongodb=8.3.7", "mongo-tools=100.13.0", "nodejs=22"},
		files: map[string]string{
			"etc/passwd":       passwd("mongodb"),
			"etc/mongosh.conf": "mongosh: {forceDisableTelemetry: true, updateURL: ''}\n",
			"usr/bin/mongosh":  "#!/bin/sh\nexec node " + shell + `/node_modules/.bin/mongosh "$@"`,
		},
		change: func(c *v1.Config) {
			*c = v1.Config{
				Env: c.Env, Cmd: []string{"mongod"}, Volumes: map[string]struct{}{"/data/db": {}, "/data/configdb": {}},
			}
		},
	}
}

// passwd returns /etc/passwd for an image whose server runs as the given user.
func passwd(user string) string {
	return "root:x:0:0::/root:/bin/sh\n" + user + ":x:999:999::/data:/bin/sh\n"
}
