#!/bin/sh
# Prints the version of this tree: the tag it stands on, or the next release with the number and the name of the
# commit. Later commits have higher versions.
next=v0.5.0
git describe --tags --match 'v[0-9]*' --dirty 2>/dev/null && exit
commits=$(git rev-list --count HEAD 2>/dev/null) || { echo dev; exit; }
echo "$next-$commits-g$(git describe --always --dirty --exclude '*')"
