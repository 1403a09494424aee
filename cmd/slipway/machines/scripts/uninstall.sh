# This stops everything, and removes the package and what came with it. $keep says what becomes of the data: "all" keeps
# them with the settings, "aside" moves them into a directory of their own, and "none" deletes them. Each part can be
# repeated, and works with the programs of older versions.
uninstall() {
	[ ! -e /usr/bin/slipwayd ] || stop
	brought=$(cat $added 2>/dev/null || true)
	remove_slipway
	remove_brought
	rm -rf $cache $added $added.before
	[ $keep != all ] || return 0
	rm -rf /etc/slipway/*.env /etc/slipway/*.token /etc/slipway/boot.sh
	rm -f /etc/apt/sources.list.d/slipway.sources /etc/apt/keyrings/slipway.gpg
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
