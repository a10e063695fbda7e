// Containers on machines where rkt was installed with apt: systemd, mount(8), crun and the CNI plugins are Debian's.
import { mkdir } from "node:fs/promises";
import { findProgram } from "@keelson/image-builder";
import { runProcess, scaled, type TempDir, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNoDatabase, writeDatabaseLayout } from "../harness/database-layout.ts";
import { DebianMachine, whyNoDebian } from "../harness/debian-machine.ts";
import { ROOT } from "../harness/tools.ts";

const problem =
  whyNoDebian() ??
  (findProgram("patchelf") === undefined ? "apt-get install patchelf zstd" : undefined) ??
  (await whyNoDatabase());
if (problem !== undefined) process.stdout.write(`skipped: containers of the packages: ${problem}\n`);
const IS_FULL = process.env["KEELSON_E2E"] === "full";
if (problem === undefined && !IS_FULL)
  process.stdout.write("skipped: containers of the packages on Debian 13: its group in npm run test:long has it\n");

const PACKAGES = ["keelson-node", "keelson-etcd", "keelson-tools", "keelson-fleet", "keelson-rkt"];

let built: TempDir;
beforeAll(async () => {
  if (problem !== undefined) return;
  built = await tempDir("containers");
  const args = ["scripts/dist.ts", "--version=0.0.2", `--output=${built.join("packages")}`, ...PACKAGES];
  const env = { ...process.env, DPKG_DEB_COMPRESSOR_LEVEL: "0" };
  const { code, stdout, stderr } = await runProcess(process.execPath, args, { cwd: ROOT, timeoutMs: 900_000, env });
  expect(code, `${stdout}${stderr}`).toBe(0);
  await writeDatabaseLayout(built.join("layout"));
}, scaled(1_200_000));
afterAll(async () => await built?.[Symbol.asyncDispose]());

/** A second database, in a user namespace and with a port. The next boot starts it, too. */
const COPY = `[Unit]
Description=Copy of the database
[Container]
Image=localhost/db:17
UserNS=auto
PublishPort=5433:5432
Volume=copy:/var/lib/postgresql
[Install]
WantedBy=multi-user.target
`;
const JOB = `[Container]
Image=localhost/db:17
Network=host
Exec=sh -c "echo ready; exec sleep infinity"
`;
const ROWS = 300_000;

const suites = IS_FULL ? (["bookworm", "trixie"] as const) : (["bookworm"] as const);
describe.skipIf(problem !== undefined).each(suites)("on %s", (suite) => {
  let machine: DebianMachine;
  beforeAll(async () => {
    const disk = built.join(`disk-${suite}`);
    await mkdir(disk);
    machine = await DebianMachine.boot(suite, built.path, disk);
    // The root of the test's machines is an overlay, and volumes of a user namespace cannot be on one.
    await machine.run(`mkdir /var/lib/rkt; mount --bind /disk /var/lib/rkt
      apt-get -q -y install /packages/packages/*.deb; rkt fetch --name=localhost/db:17 /packages/layout`);
  });
  afterAll(async () => await machine?.[Symbol.asyncDispose]());

  const untilReady = (pod: string) =>
    `for i in $(seq 200); do rkt exec ${pod} pg_isready >/dev/null 2>&1 && break; sleep 0.2; done; rkt exec ${pod} pg_isready`;

  it("a container runs as a service, from a .container file, and by fleetctl", async () => {
    await machine.run(`rkt run --detach --pod-name=db localhost/db:17; ${untilReady("db")}`);
    await machine.run(`mkdir -p /etc/containers/systemd; cat >/etc/containers/systemd/copy.container <<'END'\n${COPY}END
      systemctl daemon-reload; systemctl start copy; ${untilReady("copy")}`);
    await machine.run(`cat >job.container <<'END'\n${JOB}END
      until fleetctl list-machines --no-legend | grep -q .; do sleep 0.2; done; fleetctl start job.container
      until rkt logs job | grep -q ready; do sleep 0.2; done`);
    expect((await machine.run("rkt list --no-legend")).match(/\trunning\t/g)).toHaveLength(3);
    // The container's users have IDs of their own on the machine, and own the files of the image and of the volume.
    expect(await machine.run("rkt exec copy stat -c %U /usr /var/lib/postgresql/data")).toBe("root\npostgres\n");
    const users = `for process in /proc/[0-9]*; do
      if [ "$(cat $process/comm 2>/dev/null)" = postgres ]; then stat -c %u $process; fi; done | sort --numeric-sort --unique`;
    const [own, shifted, ...others] = (await machine.run(users)).trim().split("\n").map(Number);
    expect([own, others]).toEqual([999, []]);
    expect(shifted).toBeGreaterThan(500_000);
    expect(await machine.run("systemctl list-units --state=failed --no-legend")).toBe("");
  });

  it("a database is saved and restored through pipes, with every row", async () => {
    const copyRows = (pod: string) =>
      `rkt exec ${pod} psql -U postgres -c "COPY (SELECT * FROM orders ORDER BY id) TO STDOUT" >/run/${pod}.rows`;
    await machine.run(`set -o pipefail
      rkt exec db psql -U postgres -c "CREATE TABLE orders AS SELECT i AS id, md5(i::text) AS item FROM generate_series(1, ${ROWS}) i"
      rkt exec db pg_dump -U postgres postgres | gzip >/run/backup.gz
      gzip -dc /run/backup.gz | rkt exec copy psql -U postgres -v ON_ERROR_STOP=1 postgres
      ${copyRows("db")}; ${copyRows("copy")}; cmp /run/db.rows /run/copy.rows`);
    expect(await machine.run("wc -l </run/copy.rows")).toBe(`${ROWS}\n`);
  });
});
