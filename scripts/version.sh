#!/bin/sh
# Prints the version of this tree. Later commits have higher versions, whether or not the clone has tags:
#   v0.7.0-20270104180000.2660.gabc1234   a commit before the release 0.7.0
#   v0.7.0                                the commit with that tag
#   v0.7.0+20270301090000.2801.gdef5678   a later commit in which nobody has raised "next" yet
# The time comes before the number of commits, because a shallow clone counts only the commits that it has.
next=v0.7.0

# A copy of the source may be inside another project's repository, whose history says nothing about it.
cd "$(dirname "$0")/.." || exit
if [ ! -e .git ] || ! commits=$(git rev-list --count HEAD 2>/dev/null); then
	echo "$next-0"
	exit
fi
released=$(git tag --merged HEAD | grep -Ex 'v[0-9]+\.[0-9]+\.[0-9]+' | sort -V | tail -n 1)
if [ -n "$released" ] && [ "$(git describe --tags --match "$released" --dirty)" = "$released" ]; then
	echo "$released"
	exit
fi

# The newest time in the history cannot go back, even if a commit was made with a wrong clock.
time=$(TZ=UTC git log --no-show-signature --date=format-local:%Y%m%d%H%M%S --format=%cd | sort | tail -n 1)
build=$time.$commits.g$(git describe --always --dirty=.dirty --abbrev=8 --exclude '*')
if [ "$(printf '%s\n' "$next" "$released" | sort -V | tail -n 1)" = "$released" ]; then
	echo "$released+$build"
else
	echo "$next-$build"
fi
