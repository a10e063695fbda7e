// Backups and moves on three machines with systemd and mTLS, next to plain restic and rsync on the same machines and files.
//   npm run bench -- volumes
import { type Figure, notMeasured } from "@keelson/testkit";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { finish, MB, say } from "./finish.ts";

const part = "volumes";
const NAMES = ["m1", "m2", "m3"];
const SMALL = { megabytes: 200, files: 5_000 };
const LARGE = { megabytes: 10 * SMALL.megabytes, files: 10 * SMALL.files };
const FILE_BYTES = 8_000;
const SSH = "ssh -q -p 2222 -i /run/key -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
const SSHD = "/usr/sbin/sshd -D -f /dev/null -p 2222 -h /run/key -o AuthorizedKeysFile=/run/allowed -o UsePAM=yes";
const RSYNCD = "[plain]\npath = /var/lib/plain\nread only = no\nuid = 0\ngid = 0\nreverse lookup = no";

async function measure(cluster: ServiceSite, { megabytes, files }: typeof SMALL) {
  const { site, containers } = cluster;
  const name = `data${megabytes}`;
  const path = `/var/lib/${name}`;
  const on = (machine: string, script: string) => site.sh(`osctl exec -n ${machine} -- sh -ec '${script}'`);
  await cluster.write({
    [`${name}.service`]: `[Service]\nStateDirectory=${name}\nExecStart=sleep infinity\n[X-Fleet]\nBackup=false\n`,
  });
  await site.sh(`fleetctl deploy ${name}.service; fleetctl move ${name}@1 m1; fleetctl backup configure --machine m3`);
  // Hexadecimal digits compress to a half, and contain no duplicates.
  const generate = (bytes: number) => `head -c ${bytes / 2} /dev/urandom | basenc --base16 -w0`;
  await on(
    "m1",
    `cd ${path}; ${generate(files * FILE_BYTES)} | split -a 5 -b ${FILE_BYTES}; ${generate(megabytes * MB - files * FILE_BYTES)} | split -b 40MB - big`,
  );
  let peakMb = 0;
  const time = async (what: string, action: () => Promise<unknown>) => {
    // The temporary copy of a backup is deleted in the background.
    await site.eventuallyOn("m1", 'test -z "$(ls /var/lib/fleet/operations)"', 300_000);
    await on("m1", "sync -f /var/lib");
    const startMs = performance.now();
    await action();
    const seconds = (performance.now() - startMs) / 1_000;
    say(`${what} of ${megabytes} MB: ${seconds.toFixed(1)} s`);
    return seconds;
  };
  const restic = await time("restic", () =>
    site.on(
      "m1",
      `export RESTIC_PASSWORD=x RESTIC_REPOSITORY=${path}-restic; restic -q init; restic -q --no-cache backup ${path}`,
    ),
  );
  // Both include the time until the data is on the disk.
  const copy = (what: string, destination: string) =>
    time(what, async () => {
      await site.on("m1", `rsync -aHAX --numeric-ids ${path}/ ${destination}`);
      await site.on("m2", "sync -f /var/lib/plain");
    });
  const address = containers.addressOf("m2");
  const rsync = await copy("rsync", `-e '${SSH}' ${address}:/var/lib/plain/${name}`);
  const daemon = await copy("rsync daemon", `${address}::plain/${name}-daemon`);
  const backup = await time("backup", () => site.sh(`fleetctl backup run ${name}`));
  const move = await time("move", () => site.sh(`fleetctl move ${name}@1 m2`));
  for (const machine of NAMES) {
    const kilobytes = await site.on(
      machine,
      "awk '/VmHWM/ { print $2 }' /proc/$(systemctl show --value -p MainPID fleetd)/status",
    );
    peakMb = Math.max(peakMb, (Number(kilobytes) * 1_024) / MB);
  }
  return { restic, rsync, daemon, backup, move, peakMb };
}

async function compare(): Promise<Figure[]> {
  await using parts = new AsyncDisposableStack();
  const cluster = await ServiceSite.create(parts, NAMES);
  await cluster.start(NAMES);
  await cluster.site.on(
    "m2",
    `mkdir /var/lib/plain; echo '${RSYNCD}' >/run/rsyncd.conf; systemd-run -q rsync --daemon --no-detach --config=/run/rsyncd.conf`,
  );
  const [key] = await Promise.all(
    ["m1", "m2"].map((name) => cluster.site.on(name, "ssh-keygen -q -t ed25519 -N '' -f /run/key; cat /run/key.pub")),
  );
  await cluster.site.on("m2", `echo '${key}' >/run/allowed; systemd-run -q -p RuntimeDirectory=sshd ${SSHD}`);
  const [small, large] = [await measure(cluster, SMALL), await measure(cluster, LARGE)];
  const relate = (what: string, value: number, name: string, other: number, factor?: number, unit = "s"): Figure => ({
    part,
    what,
    unit,
    value,
    upstream: { name, value: other },
    atMost: factor && factor * other,
  });
  const [smallSize, size] = [SMALL, LARGE].map(({ megabytes, files }) => `${megabytes} MB in ${files} files`);
  return [
    relate(`first backup of ${smallSize}`, small.backup, "restic", small.restic),
    relate(`move of ${smallSize}`, small.move, "rsync over SSH", small.rsync),
    relate(`first backup of ${size}`, large.backup, "restic", large.restic, 2),
    relate(`move of ${size}`, large.move, "rsync over SSH", large.rsync, 1.5),
    relate(`move of ${size}`, large.move, "unencrypted rsync", large.daemon),
    relate("backup at ten times the size", large.backup, "a tenth", small.backup, 10),
    relate("move at ten times the size", large.move, "a tenth", small.move, 10),
    relate("peak memory of fleetd at ten times the size", large.peakMb, "a tenth", small.peakMb, 1.2, "MB"),
  ];
}

const reason = whyNot("container") ?? whyNoRegistry();
finish(reason === undefined ? await compare() : [notMeasured(part, "backups and moves", "s", reason)]);
