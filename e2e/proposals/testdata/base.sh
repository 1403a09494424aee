#!/bin/sh
# Makes the root of an image in the directory $1 from packages of Debian and npm. Nothing is installed on this machine.
# With "all" as $2, it has everything that the apps in this directory need, otherwise what the quick ones need.
set -eu

work=$1 root=$1/root
packages="base-files bash dash coreutils grep sed mawk findutils tar gzip libc-bin util-linux login passwd
	debianutils hostname perl-base diffutils media-types libstdc++6 libatomic1 nginx-light python3-pip python3-flask gunicorn"
[ "${2-}" != all ] || packages="$packages perl unzip python3-django python3-fastapi uvicorn python3-poetry
	ruby-bundler rails ruby-sinatra puma ruby-sqlite3 ruby-pg ruby-sidekiq
	apache2 libapache2-mod-php php-cli php-sqlite3 composer
	default-jdk-headless maven libmaven-jar-plugin-java libmaven-resources-plugin-java libmaven-compiler-plugin-java
	libsurefire-java python3-whitenoise python3-flask-sqlalchemy hugo elixir cargo sqlite3
	libmaven-dependency-plugin-java python3-venv python3-psycopg2 celery python3-rq python3-flask-migrate
	python3-flask-socketio python3-eventlet daphne python3-django-channels python3-channels-redis php-pgsql"
# What these packages need only to be installed, or for pages that no app here has.
unneeded='^(adduser|apt|dpkg|eslint|fonts-.*|gyp|handlebars|libicu-dev|libjs-.*|libnode.*|node-.*|nodejs|npm|rollup'
unneeded="$unneeded|systemd|terser|usrmerge|webpack|yarnpkg|x11-common)\$"

mkdir -p "$work/debs" "$root"
list() {
	# shellcheck disable=SC2086
	apt-get -o Dir::State::status=/dev/null -o Debug::NoLocking=1 --no-install-recommends -y --print-uris install $packages
}
list >"$work/list" 2>/dev/null || { apt-get -qq update && list >"$work/list"; }
sed -n "s/^'[^']*' \([^_]*\)_.*/\1/p" "$work/list" | grep -vE "$unneeded" >"$work/names"
(cd "$work/debs" && xargs apt-get -qq -o APT::Sandbox::User=root download <"$work/names")
for deb in "$work"/debs/*.deb; do
	dpkg-deb --fsys-tarfile "$deb" | tar -C "$root" -xf - --keep-directory-symlink --exclude='./usr/share/doc/*' \
		--exclude='./usr/share/man/*' --exclude='./usr/share/locale/*' --exclude='./usr/lib/*/gconv/*' --exclude='./dev/*'
done

# What the scripts of the packages would do.
cd "$root"
mkdir -p dev proc sys tmp run/lock usr/local/bin var/www/html
chmod 1777 tmp
ln -sfn /run var/run
ln -sfn /run/lock var/lock
ln -sf dash bin/sh
ln -sf mawk usr/bin/awk
ln -sf python3 usr/bin/python
rm -f usr/lib/python3*/EXTERNALLY-MANAGED
echo 'root:x:0:0:root:/root:/bin/bash
www-data:x:33:33::/var/www:/usr/sbin/nologin
nobody:x:65534:65534::/nonexistent:/usr/sbin/nologin' >etc/passwd
echo 'root:x:0:
adm:x:4:
www-data:x:33:
nogroup:x:65534:' >etc/group
mkdir -p etc/ssl/certs
cp /etc/ssl/certs/ca-certificates.crt etc/ssl/certs/
ldconfig -r .
# Nothing can be installed in a build. The packages are there already.
printf '#!/bin/sh\necho apt-get "$@"\n' >usr/local/bin/apt-get
rm -f etc/nginx/sites-enabled/*
mkdir -p etc/nginx/conf.d var/log/nginx var/lib/nginx

# Node and its npm, of the version that apps get.
case $(uname -m) in aarch64) arch=arm64 ;; *) arch=x64 ;; esac
(cd "$work" && npm pack --silent "node-linux-$arch@26.15.1" npm@11.21.3 >/dev/null)
tar -C usr/local -xzf "$work"/node-linux-*.tgz --strip-components 1 package/bin
mkdir -p usr/local/lib/node_modules/npm
tar -C usr/local/lib/node_modules/npm -xzf "$work"/npm-*.tgz --strip-components 1
for program in npm npx; do ln -s "../lib/node_modules/npm/bin/$program-cli.js" usr/local/bin/$program; done
chmod 755 usr/local/lib/node_modules/npm/bin/*.js

if [ "${2-}" = all ]; then
	sed -i 's/^Requires-Dist: starlette.*/Requires-Dist: starlette/' usr/lib/python3/dist-packages/fastapi*/METADATA
	find usr/lib/python3/dist-packages/django -type l -path "*/static/*" -delete # they lead to libjs packages
	# Gems are those of the machine.
	# shellcheck disable=SC2016
	printf '#!/bin/sh\n[ "$1" != install ] || set -- "$@" --local\nexec /usr/bin/bundle "$@"\n' >usr/local/bin/bundle

	# PHP in Apache, set up like the official image.
	php=$(basename usr/lib/php/[0-9].*)
	ln -sf "php$php" usr/bin/php
	mkdir -p usr/local/share etc/php/"$php"/cli/conf.d etc/php/"$php"/apache2/conf.d
	ln -sfn /usr/share/php usr/local/share/php # where a copy of composer looks
	for module in usr/lib/php/20*/*.so; do
		kind=extension name=$(basename "$module" .so)
		[ "$name" != opcache ] || kind=zend_extension
		for place in cli apache2; do echo "$kind=$name.so" >"etc/php/$php/$place/conf.d/20-$name.ini"; done
	done
	printf '#!/bin/sh\necho extensions: "$@"\n' >usr/local/bin/docker-php-ext-install
	printf '#!/bin/bash\n. /etc/apache2/envvars\nmkdir -p "$APACHE_RUN_DIR" "$APACHE_LOCK_DIR" "$APACHE_LOG_DIR"\nexec apache2 -DFOREGROUND\n' \
		>usr/local/bin/apache2-foreground
	cd etc/apache2
	mkdir -p mods-enabled sites-enabled conf-enabled
	for module in mpm_prefork "php$php" dir mime setenvif authz_core authz_host alias; do
		for file in mods-available/"$module".*; do ln -s "../$file" mods-enabled/; done
	done
	ln -s ../sites-available/000-default.conf sites-enabled/
	printf 'ServerName localhost\n<Directory /var/www/>\nAllowOverride All\n</Directory>\n' >conf-enabled/docker-php.conf
	cd "$root"

	ln -sf gcc usr/bin/cc # Rust links with it

	# Java, and Maven with the packages of the machine.
	for program in java javac; do ln -sf "../lib/jvm/default-java/bin/$program" usr/bin/; done
	printf '#!/bin/sh\nexec /usr/share/maven/bin/mvn --offline "$@"\n' >usr/local/bin/mvn
	echo '<settings><localRepository>/usr/share/maven-repo</localRepository></settings>' >etc/maven/settings.xml
fi
find usr/local/bin -type f -exec chmod 755 {} +
tar --sort=name --numeric-owner --owner=0 --group=0 -cf "$work/root.tar" .
