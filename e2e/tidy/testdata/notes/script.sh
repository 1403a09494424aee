#!/bin/sh
# A comment may mention a warning: it is not printed.
echo 'warning: the dump is incomplete' >&2 # found
