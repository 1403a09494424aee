#!/bin/sh
# firewalls.sh DIR: unpacks Debian's ufw, firewalld and Docker into DIR, for TestIsolation. Nothing is installed, so no
# daemon starts, and the firewall of this machine stays as it is.
set -eu
mkdir -p "$1/debs" "$1/usr"
cd "$1"
missing=$(apt-get install --simulate --no-install-recommends ufw iptables firewalld dbus docker.io | awk '$1 == "Inst" { print $2 }')
# shellcheck disable=SC2086 # a list of names
(cd debs && apt-get download -qq ufw iptables firewalld $missing)
for dir in bin sbin lib; do
	mkdir "usr/$dir"
	ln -s "usr/$dir" "$dir"
done
for deb in debs/*.deb; do
	dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink
done
rm -r debs

# What the packages do when they are installed.
for program in iptables ip6tables; do
	for part in "" -save -restore; do
		ln -sf xtables-nft-multi "usr/sbin/$program$part"
	done
done
cp usr/share/ufw/iptables/*.rules usr/share/ufw/ufw.conf etc/ufw/
