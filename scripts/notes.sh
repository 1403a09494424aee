#!/bin/sh
# notes.sh TAG [URL]: prints the changelog's section for a release, and fails unless that section has a date. Links to
# the manual begin with URL.
set -eu
version=${1#v}
notes=$(awk -v version="$version" '
	/^## / { inside = $2 == version && $3 ~ /^\([0-9]+-[0-9]+-[0-9]+\)$/; next }
	inside' "$(dirname "$0")/../CHANGELOG.md")
if [ -z "$notes" ]; then
	echo "CHANGELOG.md has no dated section for $version; give it the heading: ## $version ($(date -u +%F))" >&2
	exit 1
fi
printf '%s\n' "$notes" | sed "s|](docs/|](${2:+$2/}docs/|g"
