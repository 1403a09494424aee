# This prints what apt would do for a package, whose file control is on standard input. It asks with an empty package in
# a temporary directory. A machine whose lists are missing or old gets new ones there.
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
chmod 0755 "$tree"
install -d -m 0755 "$tree/empty/DEBIAN" "$tree/lists/partial"
sed "s/^Depends: /&$apt_runtime, /" >"$tree/empty/DEBIAN/control"
dpkg-deb -b "$tree/empty" "$tree/empty.deb" >/dev/null
ask() { LC_ALL=C apt-get "$@" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= >"$tree/said" 2>&1 </dev/null; }
simulate() { ask --simulate --allow-downgrades install "$tree/empty.deb" "$@"; }
lists="Dir::State::Lists=$tree/lists"
simulate || { ask update -o "$lists" || true; simulate -o "$lists"; } || { tail -n 15 "$tree/said" >&2; exit 1; }
sed -n 's/^Inst \([^ ]*\) \[.*/@upgrade \1/p; s/^Inst \([^ ]*\) .*/@add \1/p; s/^Remv \([^ ]*\).*/@remove \1/p' "$tree/said"
