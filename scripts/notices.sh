#!/bin/sh
# notices.sh PROGRAM…: prints our licence, and the licences and notices of the Go modules in the programs.
set -eu
export LC_ALL=C
cat LICENSE
modules=$(grep -ah "$(printf '^dep\t')" "$@" | cut -f2 | sort -u)
[ -n "$modules" ] || exit 0
found=$("${GO:-go}" list -m -f '{{.Path}} {{.Version}} {{.Dir}}' $modules)
echo "$found" | while read -r module version dir; do
	printf '\n\n==== %s %s (its source is the Go module of this name) ====\n' "$module" "$version"
	find "$dir" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) | sort |
		while read -r file; do
			echo
			cat "$file"
		done
done
