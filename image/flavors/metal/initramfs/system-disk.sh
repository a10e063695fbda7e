# shellcheck shell=sh disable=SC2034,SC2154,SC3043,SC3060 # ash of busybox; the variables are those of ../../../initramfs/init, which reads this file
# Opens a system disk that is mirrored (keelson.mirror=UUID), encrypted (keelson.luks=UUID), or both.
# docs/internals/system-disk.md explains the rules, and packages/boot/src/mirror/paths.ts the files that this leaves in /run.
mirror=
luks=
for word in $cmdline; do
	case $word in
	keelson.mirror=*) mirror=${word#*=} ;;
	keelson.luks=*) luks=${word#*=} ;;
	esac
done
[ -n "$mirror$luks" ] || return 0

# A disk may spin up slowly, or need another driver than the first one.
SECOND_DISK_SECONDS=30
ARRAY=/dev/md127

mdadm() { MDADM_NO_UDEV=1 /usr/sbin/mdadm "$@"; }
say() { echo "<2>keelson: $*" >/dev/kmsg; }

# Prints the epoch on the ESP of the disk $1, or "unknown".
read_epoch() {
	local epoch=
	mkdir -p "/esp/$1"
	if find_partition "/sys/block/$1" esp && mount -t vfat -o ro "$device" "/esp/$1"; then
		epoch=$(busybox sed -n 's/^epoch=\([0-9][0-9]*\)$/\1/p' "/esp/$1/grub/grubenv")
		umount "/esp/$1"
	fi
	echo "${epoch:-unknown}"
}

# Changes the epoch on the ESP of the disk $1 to $2. All variables of grubenv are in its first sector.
write_epoch() {
	find_partition "/sys/block/$1" esp && mount -t vfat "$device" "/esp/$1" || return
	busybox sed "s/^epoch=.*/epoch=$2/" "/esp/$1/grub/grubenv" >/grubenv &&
		dd if=/grubenv of="/esp/$1/grub/grubenv" bs=512 count=1 conv=notrunc,fsync
	umount "/esp/$1"
	[ "$(read_epoch "$1")" = "$2" ]
}

# Describes the disk $1 if it belongs to the mirror: EPOCH WHOLE EVENTS STATE SLOT NAME. WHOLE is 0 while its copy is
# incomplete. STATE is what its superblock says about both disks: "AA", or with a dot if it has run alone.
examine_disk() {
	local member
	find_partition "/sys/block/$1" root
	# shellcheck disable=SC2016 # the variables are those of awk
	member=$(mdadm --examine "$device" | busybox awk -v wanted="${mirror//-/}" '
		/Array UUID :/ { uuid = $4; gsub(":", "", uuid) }
		/Recovery Offset :|Device Role : spare/ { partial = 1 }
		/ Events :/ { events = $3 }
		/Device Role :/ { slot = $NF }
		/Array State :/ { state = $4 }
		END { if (uuid == wanted) print !partial, events, state, slot }')
	[ -z "$member" ] || echo "$(read_epoch "$1") $member $1"
}

# Reads the lines of examine_disk, and prints the decision: EPOCH BEST SLOT STATE PARTNER RIVAL LEFT-OUT...
# The best disk has the highest epoch, and then the most events. Another disk of that epoch is its partner if it has
# only missed writes, and its rival if it has run alone. A dash stands for no disk.
choose_disks() {
	# shellcheck disable=SC2016 # the variables are those of awk
	busybox sort -k2,2nr -k3,3nr | busybox awk '
		{ line[NR] = $0; if ($1 != "unknown" && (top == "" || $1 + 0 > top)) top = $1 + 0 }
		END {
			for (i = 1; i <= NR; i++) {
				$0 = line[i]
				if ($1 != "unknown" && $1 + 0 < top) out = out " " $6
				else if (!best) { best = $6; slot = $2 ? $5 : "incomplete"; state = $4 }
				else if ($2 && $4 != "AA") { rival = $6; out = out " " $6 }
				else if (partner || $5 == slot) out = out " " $6
				else partner = $6
			}
			if (best) print (top == "" ? 1 : top), best, slot, state, (partner ? partner : "-"), (rival ? rival : "-") out
		}'
}

find_mirror() {
	local result now
	for disk in /sys/block/*; do
		result=/disks/${disk##*/}
		if [ ! -e "$result" ] && find_partition "$disk" keelson-bootlog && find_partition "$disk" root; then
			# In the background, because a dying disk can take minutes to answer.
			: >"$result"
			examine_disk "${disk##*/}" >"$result" 2>/dev/null &
		fi
	done
	read -r epoch best slot state partner rival left_out <<END
$(busybox cat /disks/* 2>/dev/null | choose_disks)
END
	[ -n "$best" ] || return 1
	read -r now _ </proc/uptime
	: "${give_up:=$((${now%.*} + SECOND_DISK_SECONDS))}"
	[ "$partner$rival" != -- ] || [ "${now%.*}" -ge "$give_up" ] || return 1
	disk=/sys/block/$best
	if find_partition "/sys/block/$partner" keelson-bootlog; then second_bootlog=$device; fi
	rootdev=$ARRAY
}

find_encrypted_partition() {
	for disk in /sys/block/*; do
		if ! find_partition "$disk" keelson-bootlog || ! find_partition "$disk" root; then continue; fi
		rootdev=$device
		# A LUKS header has its UUID as text.
		[ "$(dd if="$device" bs=1 skip=168 count=36 2>/dev/null)" != "$luks" ] || return 0
	done
	return 1
}

assemble_mirror() {
	local first second=
	[ "$slot" != incomplete ] || fail "the only disk of the mirror has an incomplete copy. Attach the other disk"
	# GRUB may have taken this boot's entry from the rival. With a higher epoch it cannot, so the machine starts again.
	if [ "$rival" != - ] && write_epoch "$best" $((epoch + 1)) 2>/dev/null; then
		say "both disks of the mirror have run alone. The machine restarts with $best, and leaves $rival untouched"
		echo b >/proc/sysrq-trigger
	fi
	find_partition "/sys/block/$best" root
	first=$device
	if find_partition "/sys/block/$partner" root; then second=$device; fi
	if [ "$state" != AA ] || [ -z "$second" ] || ! mdadm --assemble --run --quiet "$ARRAY" "$first" "$second"; then
		mdadm --stop "$ARRAY" 2>/dev/null
		mdadm --assemble --run --quiet "$ARRAY" "$first" || fail "cannot start the mirror from $first"
	fi
	# The bitmap tells the kernel which blocks the partner has missed. If the disk is broken, fleetd reports it.
	[ -z "$second" ] || [ -e "/sys/block/${ARRAY#/dev/}/md/dev-${second#/dev/}" ] || mdadm --quiet "$ARRAY" --re-add "$second" || :
}

unlock_root() {
	busybox modprobe -qa dm_crypt xts aesni_intel
	until DM_DISABLE_UDEV=1 /usr/bin/systemd-cryptsetup attach keelson-root "$rootdev" - tpm2-device=/dev/tpmrm0,headless; do
		# A new version may be at fault, and then the boot loader goes back to the old one.
		[ "$entry" != "$trial" ] || fail "the TPM does not unlock the system disk"
		take_time
		note "the TPM does not unlock the system disk"
		say "the TPM does not unlock the system disk. If the mainboard was replaced or the TPM was cleared, start a rescue system, and run osctl install --ssh with --recover. It needs this machine's recovery key."
		usleep 60000000
	done
	# udev creates a link in its place.
	busybox rm /dev/mapper/keelson-root
	rootdev=/dev/dm-0
}

# These replace functions of init.
if [ -n "$mirror" ]; then
	mkdir /disks
	busybox modprobe -qa raid1 vfat nls_cp437 nls_ascii
	find_root() { find_mirror; }
else
	find_root() { find_encrypted_partition; }
fi

open_root() {
	[ -z "$mirror" ] || assemble_mirror
	[ -z "$luks" ] || unlock_root
}

before_switch() {
	# udev would hide a device that was opened without it.
	echo 'KERNEL=="dm-*", ATTR{dm/name}=="keelson-root", ENV{DM_UDEV_PRIMARY_SOURCE_FLAG}="1"' >/run/udev/rules.d/54-keelson-root.rules
	[ -n "$mirror" ] || return 0
	# udev must not add a disk that was left out. It still takes out a disk that is unplugged.
	echo "ENV{ID_FS_UUID}==\"$mirror\", ENV{SYSTEMD_READY}=\"0\"
ENV{ID_FS_UUID}==\"$mirror\", ACTION==\"remove\", ENV{SYSTEMD_READY}=\"\"" >/run/udev/rules.d/62-keelson-mirror.rules
	local at=/run/keelson/mirror
	mkdir -p "$at/0" "$at/1"
	: >"$at/lock"
	echo "$epoch" >"$at/epoch"
	echo "$left_out" >"$at/left-out"
	echo "/dev/$best" >"$at/$slot/disk"
	if [ "$partner" != - ]; then
		echo "/dev/$partner" >"$at/$((1 - slot))/disk"
	elif [ "$state" = AA ]; then
		echo first >"$at/unconfirmed"
	else
		echo again >"$at/unconfirmed"
	fi
}
