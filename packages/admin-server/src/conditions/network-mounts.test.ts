import { Keys } from "@keelson/fleet";
import { RegistryView } from "@keelson/fleet/internal";
import { CommandError } from "@keelson/host/command";
import { expect, it } from "vitest";
import { createNetworkMountProbe } from "./network-mounts.ts";

const MOUNTS = `1 0 8:1 / / rw - ext4 /dev/sda1 rw
2 1 0:51 / /mnt/hung rw - nfs4 server:/a rw
3 1 0:51 /sub /srv/bind-of-hung rw - nfs4 server:/a rw
4 1 0:52 / /mnt/stale rw - nfs server:/b rw
5 1 0:53 / /mnt/full rw - cifs //server/c rw
6 1 0:54 / /mnt/well rw - nfs4 server:/d rw
7 1 0:55 / /mnt/private rw - fuse.sshfs user@server: rw
8 1 0:56 / /home/user/remote rw - fuse.sshfs user@server: rw
9 1 0:57 / /mnt/on-demand rw - autofs systemd-1 rw
10 1 0:58 / /mnt/bucket rw - fuse blobfuse rw
11 1 0:59 / /mnt/archive ro - nfs4 server:/e ro`;

const ANSWERS: Record<string, string | CommandError> = {
  "/mnt/hung": new CommandError("timeout", "stat did not end", {}),
  "/mnt/stale": new CommandError("exit", "stat: Stale file handle", {}),
  "/mnt/full": "4096 1000 5\n",
  "/mnt/well": "4096 1000 500\n",
  "/mnt/private": new CommandError("exit", "stat: Permission denied", {}),
  "/mnt/bucket": "4096 1000 0\n",
  "/mnt/archive": "4096 1000 0\n",
};

it("reports network file systems that hang, are stale or are full, and asks each one once", async () => {
  const asked: string[] = [];
  const probe = createNetworkMountProbe(
    () => MOUNTS,
    async (path) => {
      asked.push(path);
      const answer = ANSWERS[path] ?? "";
      if (answer instanceof CommandError) throw answer;
      return answer;
    },
  );
  const found = await probe.look(new RegistryView(new Keys()));
  expect(found.map(({ type, detail }) => `${type} ${detail}`)).toEqual([
    "MountUnresponsive /mnt/hung",
    "MountUnresponsive /mnt/stale",
    "DiskAlmostFull /mnt/full",
  ]);
  expect(asked).toEqual(Object.keys(ANSWERS));
});
