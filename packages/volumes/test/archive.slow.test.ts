// Exports and imports through the client, fleetd's relay and the worker's listener, with the real tar.
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { readdir } from "node:fs/promises";
import { createServer, get } from "node:http";
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { ApiRequest } from "@keelson/fleet";
import { type ApiError, FleetClient } from "@keelson/fleet/client";
import { run } from "@keelson/host/command";
import { pathExists } from "@keelson/host/optional";
import { tempDir } from "@keelson/testkit";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { downloadArchive, uploadArchive } from "../src/archive/client.ts";
import { acceptClient, findSocket } from "../src/archive/listener.ts";
import { serveArchive } from "../src/archive/serve.ts";
import { ARCHIVE_TASKS } from "../src/archive/tasks.ts";
import type { Assignment } from "../src/core/index.ts";
import { findIncoming, readIncomingState } from "../src/files/layout.ts";
import { withConsistentCopy } from "../src/files/stage.ts";
import type { Work } from "../src/worker/work.ts";

// The consistent copy needs systemd and a mount namespace, and has its own tests.
vi.mock("../src/files/stage.ts", () => ({ withConsistentCopy: vi.fn<() => Promise<void>>() }));

const isSupported = process.platform === "linux" && process.getuid?.() === 0;
if (!isSupported) process.stdout.write("skipped: archives of volumes: owners and devices need root on Linux\n");

/** Runs a script in a new directory, in which `volume` is the volume. */
async function prepare(script: string) {
  const directory = await tempDir("archive");
  const sh = async (text: string, cwd = directory.path) => (await run(["sh", "-ec", text], { cwd })).stdout;
  await sh(`mkdir volume outside; ${script}`);
  const volume = { id: "v", path: directory.join("volume") };
  const [task, { signal }] = [{ volumes: [volume], users: [] }, new AbortController()];
  const assign = (type: "export" | "import"): Assignment => ({
    id: type,
    operation: "op",
    machineId: "m1",
    task: { type, ...task },
  });
  const work: Work = {
    assignment: assign("import"),
    repositoryDirectory: "",
    operationDirectory: directory.join("op"),
    runtimeDirectory: directory.path,
    peers: {},
    secrets: {},
    signal,
    report() {},
  };
  const server = createServer((raw, response) => {
    const [, type, path = ""] = /volume-data\/(\w+)\/archive\/?(\w*)/.exec(raw.url ?? "") ?? [];
    const gone = new AbortController();
    response.on("close", () => gone.abort());
    const request = { method: raw.method, raw, response, signal: gone.signal } as ApiRequest;
    serveArchive({
      ...work,
      request,
      path,
      assignment: { ...assign(type === "export" ? type : "import"), signal },
    }).catch(({ status, message }: ApiError) =>
      response.writeHead(status).end(JSON.stringify({ error: { code: status, message } })),
    );
  });
  await once(server.listen(directory.join("api")), "listening");
  onTestFinished(async () => {
    server.close().closeAllConnections();
    await directory[Symbol.asyncDispose]();
  });
  const client = new FleetClient({ endpoint: `unix://${directory.join("api")}` });
  /** Returns the outcomes of the client and the worker. */
  const settle = (...sides: Promise<unknown>[]) => Promise.all(sides.map((side) => side.then(() => "ok", String)));
  const upload = (input: Readable = createReadStream(directory.join("input")), stop = signal) =>
    settle(
      uploadArchive(client, { assignment: "import", machineId: "m1" }, input, stop),
      ARCHIVE_TASKS.import(task, work),
    );
  const download = async (inconsistencies = {}, output = new PassThrough()) => {
    vi.mocked(withConsistentCopy).mockImplementation(async (_task, _work, read) => {
      await read(volume, volume.path, volume.path);
      return { pauseMs: 0, inconsistencies };
    });
    const bytes = buffer(output).catch(() => Buffer.alloc(0));
    const outcomes = await settle(
      downloadArchive(client, { assignment: "export", machineId: "m1" }, output, signal),
      ARCHIVE_TASKS.export(task, work),
    );
    output.end();
    return { outcomes, archive: Readable.from([await bytes]) };
  };
  return { directory, volume, work, sh, upload, download, incoming: findIncoming(volume, work) };
}

describe.skipIf(!isSupported)("an archive of a volume", () => {
  it("keeps owners, modes, times, extended attributes, links and holes", async () => {
    const { sh, upload, download, volume, incoming, work } = await prepare(`
      echo a >marked; tar -c --format=posix --pax-option=SCHILY.xattr.user.mark:=kept marked | tar -x --xattrs -C volume; cd volume
      mkdir -p sub/empty; head -c 3000000 /dev/urandom >sub/data; ln sub/data hard; ln -s /etc/hostname absolute; ln -s ../../up sub/relative
      truncate -s 9G sparse; echo end >>sparse; mkfifo pipe; touch "$(printf 'caf\\351\\n%0150d' 0)"; chown -hR 999:3000000 .; chmod 2710 . hard`);
    const { outcomes, archive } = await download();
    expect([...outcomes, ...(await upload(archive))]).toEqual(["ok", "ok", "ok", "ok"]);
    const list = "find . -printf '%p %y %U:%G %m %n %l %T@\\n' | sort; cksum hard; stat -c %s sparse; tail -c 4 sparse";
    expect(await sh(list, incoming)).toBe(await sh(list, volume.path));
    expect(await sh("tar -c --xattrs marked", incoming)).toContain("user.mark=kept");
    expect(Number(await sh("stat -c %b sparse", incoming))).toBeLessThan(10_000);
    expect(await readIncomingState(volume, work)).toBe("sealed");
  });

  it.each([
    ["an empty volume", ":", "directory\n"],
    ["a single file", "rmdir volume; echo rows >volume", "regular file\n"],
  ])("carries %s", async (_, script, type) => {
    const { sh, upload, download, incoming } = await prepare(script);
    expect(await upload((await download()).archive)).toEqual(["ok", "ok"]);
    expect(await sh(`diff -r volume ${incoming}; stat -c %F ${incoming}`)).toBe(type);
  });

  it.each([
    "tar -C volume -czf input .",
    "tar -C volume -c . >t; { head -c 700 t | gzip; tail -c +701 t | gzip; } >input",
    `tar -C volume -c . | ${process.execPath} -e 'fs.writeFileSync("input", zlib.zstdCompressSync(fs.readFileSync(0)))'`,
    "tar -C volume --format=v7 -cf input file",
    "mkdir -p docker/db; cp -a volume docker/db/_data; tar -cf input docker/db",
  ])("imports the result of: %s", async (script) => {
    const { sh, upload, incoming } = await prepare(
      `echo rows >volume/file; chown 70 volume; chmod 700 volume; ${script}`,
    );
    expect(await upload()).toEqual(["ok", "ok"]);
    expect(await sh("cat file; stat -c %u:%a .", incoming)).toBe("rows\n70:700\n");
  });

  it.each([
    ["is empty", ": >input"],
    ["is empty", "tar -cf input -T /dev/null"],
    ["not a tar file", "echo 'select 1' >input"],
    ["not a tar file", "seq 1000000 >input"],
    ["not a tar file", "seq 1000 | gzip >input"],
    ["xz -dc", "printf '\\3757zXZ\\0\\0\\0' >input"],
    ["truncated", "tar -c a b | head -c 1024 >input"],
    ["truncated", "tar -c a b | head -c 1537 >input"],
    ["truncated", "tar -cz a b | head -c -4 >input"],
    ["were joined", "{ tar -c a; tar -c b; } >input"],
    ["device node", "tar -cf input -C /dev null"],
    ["leads outside", "tar -Pcf input --transform=s,a,../../../outside/a, a"],
    ["leads outside", 'tar -Pcf input --transform="s,a,$PWD/outside/a," a'],
    ["hard link", 'ln a c; tar -Pcf input --transform="s,a,$PWD/b,RS" a c'],
    ["symbolic link", 'ln -s "$PWD/outside" l; tar -cf input --transform=s,^a,./l//a, l a'],
    ["symbolic link", 'ln -s "$PWD/outside" l; ln -P l m; tar -cf input --transform=s,^a,m/a, l m a'],
    ["own directory", 'ln -s "$PWD/outside" l; tar -cf input --transform=s,^l,., l a'],
    ["Not a directory", "tar -cf input --transform=s,^b,a/b, a b"],
  ])("reports '%s' for the result of: %s", async (message, script) => {
    const { directory, upload, volume, work } = await prepare(`echo a >a; echo b >b; ${script}`);
    expect(await upload()).toEqual(Array(2).fill(expect.stringContaining(message)));
    expect([...(await readdir(directory.join("outside"))), ...(await readdir(volume.path))]).toEqual([]);
    expect(await readIncomingState(volume, work)).toBeUndefined();
  });

  it("breaks off an inconsistent export, so that it cannot be imported", async () => {
    const { upload, download } = await prepare("seq 300000 >volume/rows");
    const { outcomes, archive } = await download({ v: "files changed" });
    expect(outcomes).toEqual([
      expect.stringContaining("lost the connection"),
      expect.stringContaining("files changed"),
    ]);
    expect((await upload(archive))[1]).toMatch(/truncated|empty/);
  });

  it("ends when the client leaves", async () => {
    const { sh, upload, download, incoming } = await prepare("head -c 20000000 /dev/zero >volume/rows");
    const output = new PassThrough({ transform: (_chunk, _encoding, done) => done(new Error("disk full")) });
    expect((await download({}, output)).outcomes).toEqual([
      "Error: disk full",
      "Error: the client has closed the connection",
    ]);
    const [input, leave] = [new PassThrough(), new AbortController()];
    input.write(await sh("tar -C volume -c rows | head -c 200000"));
    const outcomes = upload(input, leave.signal);
    await expect.poll(() => pathExists(incoming.replace(/data$/, "unpacked/rows"))).toBe(true);
    leave.abort();
    expect((await outcomes)[1]).toContain("the client has closed the connection");
  });

  it("gives up on a client that never comes or stalls, and takes no second one", async () => {
    const { work } = await prepare(":");
    await expect(acceptClient(work, 10)).rejects.toThrow("no client has connected");
    const connect = () => get({ socketPath: findSocket(work.runtimeDirectory), agent: false }).on("error", () => {});
    using client = await acceptClient({ ...work, report: connect }, 1_000);
    expect((await once(connect(), "response"))[0].statusCode).toBe(409);
    await expect.poll(() => String(client.signal.reason)).toContain("has transferred nothing");
  });
});
