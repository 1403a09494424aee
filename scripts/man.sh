#!/bin/sh
# Prints the man page of a program, made from its reference in docs:
#   scripts/man.sh PAGE SECTION VERSION
set -eu
page=$1 section=$2 version=$3
cd "$(dirname "$0")/.."
name=$(sed -n '1s/^# //p' "$page")
day=$(date -u -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%F)

# The first sentence becomes the line that whatis and apropos show. Links within the page become bold words.
text=$(sed -e "1c\\
# $name $section \"$day\" \"Slipway $version\" \"Slipway Manual\"" \
	-e "5s/^\(.*\)\.\$/## NAME\n\n$name - \1/" \
	-e 's/^## \(Description\|Commands\)$/## \U\1/' \
	-e 's/\[\([^]]*\)\](#[^)]*)/**\1**/' \
	-e 's/…/.../g' \
	-e '$a\
\
## SEE ALSO\
\
**slipway**(1), **slipwayd**(8), /usr/share/doc/slipway/start/tutorial.md' "$page")
roff=$(printf '%s\n' "$text" | ${GO:-go} tool go-md2man)

# No hyphens in flags and paths, and no stretched lines.
printf '%s\n' "$roff" | sed '/^\.TH /a\
.nr HY 0\
.nh\
.ad l'
