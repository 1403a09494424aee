package machines

// stopServerScript keeps the rack from moving anything while its nodes stop.
var stopServerScript = script{name: "stop", body: `
[ ! -e /usr/bin/slipwayd ] || alone systemctl disable --now slipway-server </dev/null
`}

// uninstallScript stops everything, and removes the package and what came with it. $keep says what becomes of the
// data: "all" keeps them with the settings, "aside" moves them into a directory of their own, and "none" deletes them.
// Each part can be repeated, and works with the programs of older versions.
var uninstallScript = script{name: "uninstall", body: stopFunction + removeFunction + `
uninstall() {
	[ ! -e /usr/bin/slipwayd ] || stop
	brought=$(cat $added 2>/dev/null || true)
	remove_slipway
	remove_brought
	rm -rf $cache $added $added.before
	[ $keep != all ] || return 0
	rm -rf /etc/slipway/*.env /etc/slipway/*.token
	rmdir /etc/slipway/home /etc/slipway 2>/dev/null || true
	[ -d $data ] || return 0
	set -- $data/ -mindepth 1 -maxdepth 1 ! -name lost+found
	if [ $keep = aside ]; then
		aside=$data/removed-$(date -u +%Y%m%d-%H%M%S)
		mkdir -m 0700 "$aside"
		find "$@" ! -name 'removed-*' -exec mv -t "$aside" {} +
		rmdir "$aside" 2>/dev/null || true
		return
	fi
	find "$@" -exec rm -rf --one-file-system {} +
	rmdir "$(realpath $data)" 2>/dev/null || true
	[ ! -L $data ] || rm $data
}
alone uninstall </dev/null
rm -f $log $lock
`}

// stopFunction stops the processes with their own signals, and removes their containers, images and network.
const stopFunction = `
stop() {
	slipwayd drain || true
	systemctl disable --now slipway-agent slipway-server
	slipwayd down --dir $data
	space=slipway-$(printf %s $data | sha256sum | cut -c 1-8)
	ctr namespaces ls -q 2>/dev/null | grep -qx "$space" || return 0
	for kind in leases images; do ctr -n "$space" $kind ls -q | xargs -r ctr -n "$space" $kind rm --sync; done
	ctr namespaces rm "$space" || echo "containerd keeps the namespace $space"
}
`

// removeFunction removes the package, and of those that it has brought the ones that nothing else needs by now.
const removeFunction = `
apt() { LC_ALL=C apt-get -y -q -o DPkg::Lock::Timeout=600 "$@"; }
leaving() { apt --simulate "$@" | sed -n 's/^\(Remv\|Purg\) \([^ :]*\).*/\2/p' | sort; }
remove_slipway() {
	if dpkg-query -s slipway >/dev/null 2>&1; then
		if [ $keep = all ]; then dpkg --remove slipway; else dpkg --purge slipway; fi
		return
	fi
	rm -rf /usr/bin/slipway /usr/bin/slipwayd /usr/bin/sliplog /usr/bin/slipbox /usr/share/slipway /usr/share/doc/slipway \
		/usr/lib/systemd/system/slipway-*.service /usr/share/man/man[18]/slipway*.gz /usr/share/zsh/vendor-completions/_slipway* \
		/usr/share/bash-completion/completions/slipway* /usr/share/fish/vendor_completions.d/slipway*.fish
	systemctl daemon-reload
}
remove_brought() {
	[ -n "$brought" ] || return 0
	if command -v apt-get >/dev/null; then
		unused=$(leaving autoremove -o APT::AutoRemove::SuggestsImportant=false -o APT::AutoRemove::RecommendsImportant=false |
			grep -Fx "$brought" || true)
		[ -z "$unused" ] || [ "$(leaving purge $unused)" != "$unused" ] || apt purge $unused
	fi
	for dir in $(echo "$brought" | grep ^/ | sort -r); do
		case $dir in
		*/containerd) command -v containerd >/dev/null || rm -rf --one-file-system "$dir" ;;
		*/slipway) rm -rf "$dir" ;;
		/etc/cni*) command -v containerd >/dev/null || rmdir "$dir" 2>/dev/null || true ;;
		*) rmdir "$dir" 2>/dev/null || true ;;
		esac
	done
}
`
