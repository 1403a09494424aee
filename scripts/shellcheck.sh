#!/bin/sh
# Runs ShellCheck on every file that begins with the #! line of a shell. Scripts that programs join from several files
# have no such line. Their packages' tests check them as a whole, with e2e/shellcheck.
set -eu
cd "$(dirname "$0")/.."
git grep -nIE '^#!.*[/ ](ba)?sh( |$)' -- ':!*/testdata/*' | sed -n 's/:1:#!.*//p' |
	xargs -d '\n' shellcheck --norc --external-sources --severity=warning
