#!/bin/sh
# Prints the Go command to build with. sudo replaces PATH, so this also asks the login shell of the user who called
# sudo, and looks where Go is usually installed. It prefers a Go that is as new as go.mod requires.
wanted=$(sed -n 's/^go //p' go.mod 2>/dev/null)
best=go
best_version=0

at_least() { [ "$(printf '%s\n' "$1" "$2" | sort -t . -k 1,1n -k 2,2n -k 3,3n | head -n 1)" = "$2" ]; }

try() {
	version=$(GOTOOLCHAIN=local GOFLAGS='' "$1" env GOVERSION 2>/dev/null) || return 0
	version=${version#go}
	if at_least "$version" "$wanted"; then
		echo "$1"
		exit 0
	fi
	if ! at_least "$best_version" "$version"; then
		best=$1
		best_version=$version
	fi
}

try go
home=${HOME:-}
if [ -n "${SUDO_USER:-}" ]; then
	home=$(getent passwd "$SUDO_USER" 2>/dev/null | cut -d : -f 6)
	root=$(timeout 5 runuser -l "$SUDO_USER" -c 'go env GOROOT' </dev/null 2>/dev/null | tail -n 1)
	[ -z "$root" ] || try "$root/bin/go"
fi
for root in "$home"/go "$home"/.go "$home"/.local/go "$home"/sdk/go* "$home"/.local/share/mise/installs/go/* \
	"$home"/.asdf/installs/golang/*/go "$home"/.goenv/versions/* "$home"/.gvm/gos/* "$home"/.nix-profile \
	/usr/local/go /usr/lib/go-* /opt/go /snap/go/current /home/linuxbrew/.linuxbrew; do
	try "$root/bin/go"
done
echo "$best" # an older Go may be able to download the right one
