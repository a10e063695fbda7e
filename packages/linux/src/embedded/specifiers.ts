import { homedir, release, tmpdir, userInfo } from "node:os";
import { readKernelFile } from "@keelson/host/proc";
import type { SpecifierHost } from "@keelson/unit";

/** Returns the values of the specifiers that are the same for all units of this host. */
export function hostSpecifiers(): SpecifierHost {
  const machineId = readId("/etc/machine-id");
  const bootId = readId("/proc/sys/kernel/random/boot_id");
  return {
    ...(machineId === undefined ? {} : { machineId }),
    ...(bootId === undefined ? {} : { bootId }),
    kernelRelease: release(),
    temporaryDirectory: tmpdir(),
    home: homedir(),
    ...user(),
  };
}

function user(): SpecifierHost {
  try {
    const { username, uid, shell } = userInfo();
    return { user: username, userId: String(uid), shell: shell ?? "/bin/sh" };
  } catch {
    return {}; // a numeric user without an entry
  }
}

/** Reads an id as systemd formats it, without dashes. Returns undefined on systems without the file. */
function readId(path: string): string | undefined {
  return readKernelFile(path).trim().replaceAll("-", "") || undefined;
}
