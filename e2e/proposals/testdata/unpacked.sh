#!/bin/sh
# unpacked.sh COMMAND: runs a command that sees the packages in $UNPACKED as if they were installed.
exec unshare --mount sh -ec 'mount -t overlay -o "lowerdir=$UNPACKED/usr:/usr" overlay /usr; exec "$@"' sh "$@"
