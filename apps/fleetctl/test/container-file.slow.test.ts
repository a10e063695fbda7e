import { createHash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { eventually } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const ROOT = resolve(import.meta.dirname, "../../..");
const app = (name: string) => `${process.execPath} ${ROOT}/apps/${name}/src/main.ts`;

const WEB = `[Unit]
Description=Web %i

[Container]
Image=localhost/box:1
Exec=sh -c "echo instance %i of %p; trap 'echo bye; exit 0' TERM; while :; do sleep 0.05; done"
Network=host
Volume=data:/data
Memory=32Mi

[Service]
Restart=always

[X-Fleet]
MachineMetadata=disk=ssd
`;

/** Adds a HEALTHCHECK to the image of a layout, as a Dockerfile does. umoci cannot. */
async function addHealthcheck(layout: string): Promise<void> {
  interface Json {
    [key: string]: unknown;
    config: Json;
    manifests: [Json];
    digest: string;
  }
  const blob = (digest: string) => join(layout, "blobs", digest.replace(":", "/"));
  const read = async (path: string) => JSON.parse(await readFile(path, "utf8")) as Json;
  const write = async (value: object) => {
    const text = JSON.stringify(value);
    const digest = `sha256:${createHash("sha256").update(text).digest("hex")}`;
    await writeFile(blob(digest), text);
    return { digest, size: text.length };
  };
  const index = await read(join(layout, "index.json"));
  const manifest = await read(blob(index.manifests[0].digest));
  const image = await read(blob(manifest.config.digest));
  Object.assign(image.config, { Healthcheck: { Test: ["CMD", "true"], Interval: 1e9 } });
  Object.assign(manifest.config, await write(image));
  Object.assign(index.manifests[0], await write(manifest));
  await writeFile(join(layout, "index.json"), JSON.stringify(index));
}

// A machine with real systemd, etcd and fleetd as its services, and an image that umoci made.
describe.skipIf(problem !== undefined)("fleetctl start web.container", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({});
    const units = join(machine.directory, "rkt/units-to-start");
    await mkdir(units);
    await writeFile(join(units, "web@.container"), WEB);
    await writeFile(
      join(units, "far.container"),
      "[Container]\nImage=localhost/box:1\n[X-Fleet]\nMachineMetadata=disk=none\n",
    );
    await writeFile(join(units, "bad.container"), "[Container]\nImage=localhost/box:1\nMemory=lots\n");
    await makeBoxLayout(machine.directory, join(machine.directory, "rkt/layout"));
    await addHealthcheck(join(machine.directory, "rkt/layout"));
    await machine.install("rkt", "fleetctl");
    await ok("rkt fetch --name=localhost/box:1 /var/lib/rkt/layout");
    await ok(`systemd-run --quiet --unit=etcd ${app("etcd")} --data-dir=/run/etcd`);
    await ok(`systemd-run --quiet --unit=fleetd -p Type=notify ${app("fleetd")} --metadata=disk=ssd`);
    await eventually(async () => (await machine.sh("fleetctl list-machines --no-legend")) !== "", {
      timeoutMs: 30_000,
      what: "fleetd",
    });
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  async function ok(line: string): Promise<string> {
    const { exitCode, stdout, stderr } = await machine.shell(`cd /var/lib/rkt/units-to-start; ${line}`);
    if (exitCode !== 0) throw new Error(`${line}: ${exitCode}: ${stdout}${stderr}`);
    return stdout;
  }

  it("runs a pod under the name of the file, which rkt and fleetctl list", async () => {
    const said = await ok("fleetctl start web@1.container");
    expect(said).toMatch(/^Unit web@1\.service inactive\nUnit web@1\.service launched on /);
    expect(await ok("fleetctl list-units --no-legend --fields unit,active,sub")).toBe(
      "web@1.service\tactive\trunning\n",
    );
    await eventually(async () =>
      (await ok("fleetctl journal --output cat web@1.container")).includes("instance 1 of web"),
    );
    expect((await ok("rkt status web@1")).split("\n")).toContain("state=running");
    // By the HEALTHCHECK of the image. The app itself does not report to systemd.
    await eventually(async () => (await ok("fleetctl status web@1.container")).includes('   Status: "healthy"\n'));
    expect(await ok("rkt exec web@1 cat /proc/1/environ")).not.toContain("NOTIFY_SOCKET");
    expect(await machine.sh("systemctl show -P MemoryMax web@1; ls -d /var/lib/rkt/volumes/*")).toBe(
      "33554432\n/var/lib/rkt/volumes/data",
    );
    expect(await ok("fleetctl cat web@1.container")).toMatch(/\n\[X-Fleet\]\nMachineMetadata=disk=ssd\n$/);
    await ok("fleetctl stop web@1.container");
    expect(await ok("rkt status web@1")).toMatch(/^state=exited\n[^]*\napp-web=0\n/);
    expect(await ok("fleetctl destroy web@1.container")).toBe("Destroyed web@1.service\n");
    expect(await machine.sh("systemctl show -P LoadState web@1; findmnt | grep -c rkt/mnt")).toBe("not-found\n0");
  });

  it("restarts the containers that need a changed pod or mounted volume", async () => {
    const write = (name: string, text: string) => writeFile(join(machine.directory, "rkt/units-to-start", name), text);
    const shop =
      "[Container]\nImage=localhost/box:1\nExec=sleep 600\nStopTimeout=2\nPod=shop.pod\nVolume=data.volume:/data\n";
    await write("shop.container", shop);
    await write("shop.pod", "[Pod]\nNetwork=none\n");
    await write("data.volume", "[Volume]\nDevice=tmpfs\nType=tmpfs\n");
    await ok("fleetctl start shop.container");
    const invocation = () =>
      machine.sh("systemctl is-active shop.service && systemctl show -P InvocationID shop.service");
    const changes: Record<string, string>[] = [
      { "shop.pod": "[Pod]\nNetwork=none\nHostName=shop\n" },
      { "data.volume": "[Volume]\nDevice=tmpfs\nType=tmpfs\nOptions=size=1m\n" },
      { "shop.pod": "[Pod]\nNetwork=none\nHostName=both\n", "shop.container": shop.replace("600", "601") },
    ];
    for (const files of changes) {
      const before = await invocation();
      for (const [name, text] of Object.entries(files)) await write(name, text);
      await ok("fleetctl start --replace shop.container");
      await eventually(async () => !["", before].includes(await invocation().catch(() => "")), {
        timeoutMs: 30_000,
        what: `a restart after the change of ${Object.keys(files).join()}`,
      });
    }
    // The start of the container did not include the pod before its new file was loaded.
    expect(await machine.sh("cat /var/lib/rkt/pods/named/shop-pod/arguments")).toContain("--hostname=both");
    await ok("fleetctl destroy shop.service shop-pod.service data-volume.service");
  });

  it("schedules the unit by its [X-Fleet], and rejects an invalid file with the line", async () => {
    await ok("fleetctl start --no-block far.container");
    expect((await machine.shell("fleetctl why far")).stdout).toMatch(/^far\.service waits: .*\n.*Machine metadata/);
    const bad = await machine.shell("fleetctl start /var/lib/rkt/units-to-start/bad.container");
    expect(bad.exitCode).toBe(1);
    expect(bad.stderr).toBe(
      'Error creating units: /var/lib/rkt/units-to-start/bad.container:3: Memory= "lots" is not a size, such as 512m or 1g\n',
    );
    expect(await ok("fleetctl list-unit-files --no-legend --fields unit")).toBe("far.service\n");
  });
});
