# shellcheck shell=sh disable=SC2034,SC2154 # the variables are those of ../initramfs/init, which reads this file
# Makes the root that of a live system. The command line has the CRC-32 of its file, an EROFS with the disk that osctl install writes.
live=
remote=
for word in $cmdline; do
	case $word in
	keelson.live=*) live=${word#keelson.live=} ;;
	keelson.remote=*) remote=1 ;;
	esac
done
[ -n "$live" ] || return 0

# After osctl install --ssh, a failure reboots into the old system. Otherwise a reboot would only find the same medium again, and a slow one may take its time.
if [ -z "$remote" ]; then
	take_time
	fail() {
		echo "<2>keelson: the live system cannot start: $*" >/dev/kmsg
		while :; do usleep 10000000; done
	}
fi

copy_from_medium() {
	for block in /sys/class/block/*; do
		case $block in */loop*) continue ;; esac
		# Rufus copies the files to FAT.
		mount -t iso9660,vfat -o ro "/dev/${block##*/}" /medium 2>/dev/null || continue
		if [ -e "/medium/keelson/$live.img" ]; then
			echo "/dev/${block##*/}" >/live/medium
			busybox cp "/medium/keelson/$live.img" /live.img || fail "the medium is damaged, or there is less than 1 GB of memory"
		fi
		umount /medium
		[ ! -e /live.img ] || return 0
	done
	return 1
}

mkdir -p /medium /image /lower /writes
while read -r module; do insmod "/modules/$module"; done </modules/live 2>/dev/null
# From the network, the file is a part of the initramfs.
[ -e /live.img ] || busybox modprobe -a isofs vfat nls_cp437 nls_ascii
until [ -e /live.img ] || copy_from_medium; do
	tries=$((tries + 1))
	[ "$tries" -lt "$tries_max" ] || fail "its medium is not found. Write the ISO to a stick as it is, such as with dd"
	load_drivers
done
[ "$(crc32 </live.img)" = "$live" ] || fail "the medium is damaged: its checksum is wrong. Write it again"
mount -t erofs -o ro,loop /live.img /image || fail "cannot mount its image"
read -r offset </image/root-offset
root=$(busybox losetup -f)
busybox losetup -r -o "$offset" "$root" /image/disk.img || fail "cannot attach its disk"

mount_root() {
	mount -t ext4 -o ro,noload "$root" /lower && mount -t tmpfs -o mode=0755 writes /writes && mkdir /writes/upper /writes/work &&
		mount -t overlay -o lowerdir=/lower,upperdir=/writes/upper,workdir=/writes/work live /sysroot
}

before_switch() {
	units=/run/systemd/system
	busybox cp -a /live /run/keelson/live
	mkdir -p /run/keelson/live/image $units/multi-user.target.wants $units/sysinit.target.wants
	mount -o move /image /run/keelson/live/image
	busybox cp -a /live/units/. $units
	# updated would repair and mount the ESP of a disk.
	for unit in etcd fleetd updated keelson-hello keelson-hostname; do ln -s /dev/null "$units/$unit.service"; done
	ln -s ../keelson-live.target $units/multi-user.target.wants/
	ln -s ../keelson-remote-return.service $units/sysinit.target.wants/
	# Assembling an array writes to its disks, and keeps them from the installer.
	ln -s /dev/null /run/udev/rules.d/64-md-raid-assembly.rules
	target=
	[ -n "$remote" ] || return 0
	mkdir -p /newroot/etc/systemd/network
	busybox cp -a /live/network/. /newroot/etc/systemd/network || fail "cannot copy the network's settings"
	# sshd refuses the key of a locked account. There is still no password.
	busybox sed -i 's/^root:[^:]*/root:*/' /newroot/etc/shadow
}
