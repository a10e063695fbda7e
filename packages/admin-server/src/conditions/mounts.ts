import { type Mount, parseMountTable } from "@keelson/host/proc";

export const NETWORK_TYPES = /^(?:nfs4?|cifs|smb3|ceph|9p|lustre)$/;
/** Many clients of network storage use FUSE, often without saying which client they are. Their figures of space are often invented. */
export const FUSE_TYPES = /^fuse(?:\.|$)/;
/** Mounts that are meant to be full, that belong to one container, or that fleetd's sandbox hides. */
export const IGNORED =
  /^\/(?:boot|efi|usr|sysroot|run|home|root|tmp|var\/tmp|var\/lib\/(?:rkt\/pods|kubelet\/[^/]+))(?:\/|$)/;

export interface CheckedMount extends Mount {
  /** Whether it was mounted read-only on purpose. */
  readonly isMountedReadOnly: boolean;
  /** Whether it is read-only, on purpose or after an error. */
  readonly isReadOnly: boolean;
}

/** Parses the mount table of a process, including whether each mount is writable. */
export function parseMounts(mountinfo: string): CheckedMount[] {
  return (mountinfo.match(/.+/g) ?? []).flatMap((line) => {
    const fields = line.split(" ");
    // After an error the kernel makes the superblock read-only, and leaves the options of the mount as they were.
    const [isMountedReadOnly = false, hasFailed = false] = [fields[5], fields.at(-1)].map((options = "") =>
      /(?:^|,)(?:ro|emergency_ro|shutdown)(?:,|$)/.test(options),
    );
    return parseMountTable(line).map((one) => ({
      ...one,
      isMountedReadOnly,
      isReadOnly: isMountedReadOnly || hasFailed,
    }));
  });
}
