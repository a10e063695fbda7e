import { DRIVER_OF } from "../core/drivers.ts";
import { HEADER_BYTES, TYPES_WITH_TIES } from "../core/headers.ts";

/**
 * Prints what `core/survey.ts` reads, and changes nothing. It runs as root on any Linux, so it needs no more than sh,
 * the basic tools, ip and lsblk.
 * `$0` is the value of SSH_CONNECTION, which sudo does not pass on.
 */
export const SURVEY_SCRIPT = String.raw`
exec 2>/dev/null
part() { printf '\n@keelson %s\n' "$1"; }
${DRIVER_OF}
part connection; echo "$0"
part architecture; uname -m
part system; (. /etc/os-release; echo "$ID"; echo "$PRETTY_NAME")
part machine-id; cat /etc/machine-id
part container; systemd-detect-virt --container || ls -d /.dockerenv /run/.containerenv /run/systemd/container /proc/user_beancounters
part hypervisor; grep -ow -m 1 hypervisor /proc/cpuinfo
part lockdown; cat /sys/kernel/security/lockdown
part kexec-disabled; cat /proc/sys/kernel/kexec_load_disabled
part kexec-programs; command -v perl; command -v kexec
part tpm; ls -d /dev/tpmrm[0-9]* /sys/firmware/acpi/tables/TPM2
part memory; cat /proc/meminfo
part temporary; stat -f -c '%T %a %S' /var/tmp
part volumes; ls -A /var/lib/rkt/volumes | grep -vx .units; ls -d /var/lib/rkt/volumes/.units/*/*
part links; ip -d -j address
part routes4; ip -4 -j route
part routes6; ip -6 -j route
part rules; ip -4 rule; ip -6 rule
for file in /etc/resolv.conf /run/systemd/resolve/resolv.conf /run/NetworkManager/no-stub-resolv.conf /run/dnsmasq/resolv.conf; do
  part resolver; cat $file
done
columns=NAME,KNAME,TYPE,SIZE,MODEL,SERIAL,WWN,TRAN,RO,LOG-SEC,MOUNTPOINT,FSTYPE,UUID,LABEL,PARTTYPE
part disks; udevadm settle --timeout=30; lsblk --json --bytes --output $columns,FSUSED,PTUUID || lsblk --json --bytes --output $columns
listed=$(lsblk --raw --noheadings --output KNAME,TYPE | grep -v -e '^fd[0-9]' -e ' rom$' | sort -u)
devices=$(echo "$listed" | cut -d ' ' -f 1)
disks=$(echo "$listed" | sed -n 's/ disk$//p')
hex() { dd if=/dev/$1 bs=$2 skip=$3 count=1 | od -An -v -tx1 | tr -d ' \n'; }
after_table() { dd if=/dev/$1 bs=32k skip=1 count=128 | cksum; }
is_zero() { [ "$(dd if=/dev/$1 bs=512 skip=$2 count=$3 | cksum)" = "$(dd if=/dev/zero bs=512 count=$3 | cksum)" ]; }
lacks_entries() { is_zero $1 2 62 && is_zero $1 $(($(cat /sys/class/block/$1/size) - 64)) 63; }
part gpt-entries; for name in $disks; do lacks_entries $name || echo $name; done
part first-sectors; for name in $disks; do echo "$name $(hex $name 512 0)"; done
part not-blank; for name in $disks; do [ "$(after_table $name)" = "$(after_table zero)" ] || echo $name; done
part signatures; for name in $devices; do echo $name $(blkid -p -o export /dev/$name | grep -E '^(TYPE|PTTYPE|UUID|PART_ENTRY_TYPE)='); done
part superblocks; for name in $devices; do echo "$name $(hex $name 256 4)"; done
part headers; for name in $devices; do
  case $(blkid -p -o value -s TYPE /dev/$name) in ${TYPES_WITH_TIES.join(" | ")}) echo "$name $(hex $name ${HEADER_BYTES} 0)" ;; esac
done
part physical-volumes; pvs --noheadings --separator ' ' --options pv_name,vg_uuid,lv_attr | while read -r device rest; do
  echo "$(basename "$(readlink -f "$device")") $rest"
done
part aliases; for link in /dev/disk/by-id/* /dev/disk/by-path/*; do [ -L "$link" ] && echo "$link $(readlink -f "$link")"; done
part drivers; for device in /sys/class/net/* /sys/block/*; do driver_of "$device"; done
part end
`;
