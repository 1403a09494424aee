#!/bin/sh
# sshd.sh DIR: unpacks Debian's sshd and sudo into DIR, for the hosts of e2e/machines. Installing them would start an SSH
# server on this machine.
set -eu
mkdir -p "$1"
cd "$1"
# shellcheck disable=SC2046 # no name, or one
apt-get download -qq openssh-server libwrap0 sudo $(apt-cache depends openssh-server | grep -o 'libwtmpdb[0-9]*')
for deb in *.deb; do
	dpkg-deb -x "$deb" .
	rm "$deb"
done
