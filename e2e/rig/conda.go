package rig

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// mysqlEntry does for MySQL what the entrypoint of the official image does.
const mysqlEntry = `#!/bin/sh
set -e
case $1 in -*) ;; *) exec "$@" ;; esac
mkdir -p /run/mysqld /var/lib/mysql && chown -R mysql /run/mysqld /var/lib/mysql
set -- --no-defaults --user=mysql --datadir=/var/lib/mysql --skip-name-resolve "$@"
if [ ! -d /var/lib/mysql/mysql ]; then
	cat >/run/mysqld/first.sql <<END
ALTER USER root@localhost IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
CREATE USER IF NOT EXISTS root@'${MYSQL_ROOT_HOST:-%}' IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
GRANT ALL ON *.* TO root@'${MYSQL_ROOT_HOST:-%}' WITH GRANT OPTION;
CREATE DATABASE $MYSQL_DATABASE;
CREATE USER $MYSQL_USER IDENTIFIED BY '$MYSQL_PASSWORD';
GRANT ALL ON $MYSQL_DATABASE.* TO $MYSQL_USER;
END
	mysqld "$@" --initialize-insecure --init-file=/run/mysqld/first.sql
fi
exec mysqld "$@"
`

// MySQLImage pushes an image of a version of MySQL, which Debian does not have.
func (r *Test) MySQLImage(version string) {
	r.T.Helper()
	r.CondaImage("mariadb", "mysql", version, map[string]string{
		"usr/local/bin/docker-entrypoint.sh": mysqlEntry, "usr/bin/.wh.mariadb": "", "usr/bin/.wh.mariadb-dump": "",
		"etc/mysql/.wh.my.cnf": "",
	}, "mysql-server", "mysql-client")
}

// CondaImage pushes an image with the programs of packages of conda-forge, on top of the image of Debian's version.
// Its tag is their version. files are added to it, by their paths.
func (r *Test) CondaImage(base, name, version string, files map[string]string, packages ...string) {
	r.T.Helper()
	run := func(args ...string) {
		r.T.Helper()
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			r.T.Fatalf("%s: %v\n%s", args[0], err, out)
		}
	}
	var pinned []string
	for _, p := range packages {
		pinned = append(pinned, p+"="+version)
	}
	prefix := need.Conda(r.T, pinned...)
	dir := r.T.TempDir()
	archive := []string{"tar", "-cf", filepath.Join(dir, "layer"), "--exclude=include", "--exclude=*.a",
		"-C", "/", prefix[1:]}
	for path, text := range files {
		r.check(os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755))
		r.check(os.WriteFile(filepath.Join(dir, path), []byte(text), 0o755))
		archive = append(archive, "-C", dir, path)
	}
	run(archive...)
	layer, err := tarball.LayerFromFile(filepath.Join(dir, "layer"), tarball.WithCompressionLevel(0))
	r.check(err)

	cache := filepath.Join(dir, "cache")
	unlock, err := programs.Images(cache)
	r.check(err)
	img, _, err := images.Service(base, cache)
	unlock()
	r.check(err)
	img, err = mutate.AppendLayers(img, layer)
	r.check(err)
	file, err := img.ConfigFile()
	r.check(err)
	img, err = mutate.Config(img, withPrograms(file.Config, name, prefix, version))
	r.check(err)
	target, err := r.Registry()
	r.check(err)
	_, err = images.Push(r.T.Context(), target, "library/"+name+":"+version, img)
	r.check(err)
}

// withPrograms returns the configuration of an image whose programs are those below a prefix.
func withPrograms(c v1.Config, name, prefix, version string) v1.Config {
	var env []string
	for _, variable := range c.Env {
		switch key, value, _ := strings.Cut(variable, "="); {
		case key == "PATH":
			env = append(env, "PATH="+prefix+"/bin:"+value)
		case name == "mysql" && key == "MARIADB_VERSION":
			env = append(env, "MYSQL_VERSION="+version)
		case key == "PG_MAJOR", strings.HasSuffix(key, "_VERSION"):
			env = append(env, key+"="+version)
		default:
			env = append(env, variable)
		}
	}
	c.Env = env
	return c
}
