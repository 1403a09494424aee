#!/bin/sh
# Runs the test of storage as a limit on ext4 and XFS, under Debian's kernel in a small virtual machine. The kernels of
# many build machines have no quotas.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
mkdir -p "$root/bin" "$root/modules"
CGO_ENABLED=0 GOARCH=amd64 ${GO:-go} test -c -o "$root/test" ./agent/containers
cp /bin/busybox "$root/bin"

cd "$work"
apt-get download -qq "$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/^ *Depends: \(linux-image-[0-9].*\)/\1/p')" 2>/dev/null
modules='crc32c_generic libcrc32c quota_tree quota_v2 xfs'
dpkg-deb --fsys-tarfile ./*.deb | tar -x --wildcards './boot/vmlinuz*' '*/kernel/fs/*' '*/kernel/lib/*' '*/kernel/crypto/*'
for name in $modules; do
	find . -path ./root -prune -o -name "$name.ko*" -exec cp {} "$root/modules" \;
done
cat >"$root/init" <<END
#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /dev /proc /tmp /ext4 /xfs
mount -t devtmpfs dev /dev && mount -t proc proc /proc
for name in $modules; do insmod /modules/\$name.ko* 2>/dev/null; done
until test -e /dev/nvme0n2; do sleep 0.1; done
mount -t ext4 -o prjquota /dev/nvme0n1 /ext4 && mount -t xfs -o prjquota /dev/nvme0n2 /xfs &&
	SLIPWAY_TEST_QUOTAS=/ext4,/xfs /test -test.v -test.run TestStorage && echo 'quotas work'
poweroff -f
END
chmod +x "$root/init"
(cd "$root" && find . | cpio -o -H newc --quiet) >initrd
truncate -s 320M ext4 xfs
mkfs.ext4 -q -I 256 -O quota,project ext4
mkfs.xfs -q xfs
timeout 600 qemu-system-x86_64 -m 512 -nographic -no-reboot -nic none -kernel boot/vmlinuz* -initrd initrd \
	-append 'console=ttyS0 quiet panic=-1' -device nvme,serial=disks \
	-drive file=ext4,format=raw,if=none,id=ext4 -device nvme-ns,drive=ext4 \
	-drive file=xfs,format=raw,if=none,id=xfs -device nvme-ns,drive=xfs </dev/null | tee log
grep -q '^quotas work' log
