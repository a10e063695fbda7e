import { join } from "node:path";
import { assert } from "@keelson/types";
import { beforeEach, describe, expect, it } from "vitest";
import { listClosedPorts, listRetargetedPorts } from "../../src/takeover/file-ports.ts";
import { Findings } from "../../src/takeover/findings.ts";
import { checkOwnHostNames } from "../../src/takeover/identity.ts";
import type { Process } from "../../src/takeover/inspected.ts";
import { requireContainers } from "../../src/takeover/plan.ts";
import { digestProject, requireSameProject } from "../../src/takeover/project-digest.ts";
import { listChanges } from "../../src/takeover/settings.ts";
import type { Site } from "../../src/takeover/site.ts";
import { checkFileServers } from "../../src/takeover/stale-containers.ts";
import { containerOf, mountOf } from "../../src/takeover/testing.ts";
import {
  createProject,
  dataAt,
  describeSituation,
  isLinux,
  openProject,
  plan,
  root,
  server,
  write,
} from "./fixture.ts";

describe.skipIf(!isLinux)("the plan for containers that differ from the files", () => {
  beforeEach(createProject);

  it("refuses to freeze a secret that a container can change", async () => {
    const secret = mountOf(`${root}/uploads/photo`, "/run/secrets/users", { isWritable: false });
    const mounts = [mountOf(`${root}/uploads`, "/uploads"), secret];
    const ours = [dataAt("/uploads", "uploads"), { target: secret.target, kind: "sent" } as const];
    await expect(plan({ mounts }, ours)).rejects.toThrow(`a container can write to ${secret.name}`);
    await expect(plan({ mounts }, ours, { forgetData: [secret.name] })).resolves.toMatchObject({ copies: [] });
  });

  it("refuses a service that relies on a setting of the daemon, or on a restart policy that its file lacks", async () => {
    server.daemonJson = '{"dns": ["192.0.2.53"], "no-new-privileges": false, "log-driver": "local"}';
    const refusal = /Add restart: always.*the setting "dns": .*write dns: for them/s;
    await expect(plan({ restart: "always" }, [])).rejects.toThrow(refusal);
    await write("compose.yaml", "name: shop\nservices:\n  web: {image: web, restart: always, dns: 192.0.2.53}\n");
    await expect(plan({ restart: "always" }, [])).resolves.toMatchObject({ copies: [] });
  });

  it("refuses data that is named after a generated host name, in both directions", async () => {
    const container = { hostName: "0123456789ab", mounts: [mountOf(`${root}/uploads`, "/data")] };
    const ours = [dataAt("/data", "uploads")];
    await write("uploads/0123456789ab.pid", "1");
    await plan(container, ours);
    for (const host of ["0123456789ab", "shop-web-1"]) await write(`uploads/mnesia/rabbit@${host}/queue`, "data");
    await expect(plan(container, ours)).rejects.toThrow('hostname: "0123456789ab"');
    const findings = new Findings();
    await checkOwnHostNames(describeSituation(container, ours), findings);
    expect(findings.problems).toEqual([expect.stringContaining('hostname: "shop-web-1"')]);
    await write("compose.yaml", 'name: shop\nservices: {web: {image: web, hostname: "0123456789ab"}}');
    await plan(container, ours);
  });

  it.for([
    [{ type: "nfs", device: ":/new", o: "addr=nas" }, []],
    [{ type: "nfs", device: ":/old", o: "addr=nas" }, ["(device)"]],
    [undefined, ["(type, device, o)"]],
  ] as const)("compares a volume on a file server with Docker's, which has %j", async ([driverOptions, expected]) => {
    const volumes = "volumes: {db: {driver_opts: {type: nfs, device: ':/new', o: addr=nas}}}";
    await write("compose.yaml", `name: shop\nservices: {web: {image: web, volumes: ["db:/db"]}}\n${volumes}\n`);
    const findings = new Findings();
    checkFileServers(describeSituation({ mounts: [mountOf("shop_db", "/db", { driverOptions })] }, []), findings);
    expect(findings.problems).toEqual(expected.map((text) => expect.stringContaining(text)));
  });

  it("finds the ports that the file leads to another target, or has closed", async () => {
    await write(
      "compose.yaml",
      'services: {web: {image: web, ports: ["80:81", "53:53/udp", "90-91:70-71", "127.0.0.1:22:22", "10.0.0.1:25:25"]}}',
    );
    const service = openProject().services.get("web");
    assert(service !== undefined, "the file has that service");
    const portOf = (port: number, target: number) => ({ address: "0.0.0.0", port, target, protocol: "tcp" });
    const ports = [portOf(80, 80), portOf(53, 54), portOf(90, 71), portOf(91, 71), portOf(22, 22), portOf(25, 25)];
    expect(listRetargetedPorts(service, ports)).toEqual([80, 90]);
    expect(listClosedPorts(service, ports)).toEqual([53, 22, 25]);
  });

  it("compares the host name, the working directory and the labels of Traefik", async () => {
    const keys = "hostname: mq, working_dir: /data/, labels: [traefik.enable=true, note=one]";
    await write("compose.yaml", `services: {web: {image: web, ${keys}}}`);
    const service = openProject().services.get("web");
    assert(service !== undefined, "the file has that service");
    const same = { Hostname: "mq", WorkingDir: "/data", Labels: { "traefik.enable": "true" } };
    expect(listChanges(service, same, {})).toEqual([]);
    const other = { Hostname: "prod", Labels: { ...same.Labels, "traefik.http.routers.web.middlewares": "auth" } };
    expect(listChanges(service, other, {})).toEqual([
      "its working directory",
      "its host name",
      "the label traefik.http.routers.web.middlewares",
    ]);
  });

  it.for([
    ["hostname: mq, domainname: example.com", { Hostname: "mq", Domainname: "example.com" }, "mq.example.com"],
    ["network_mode: host", { Hostname: "old-server" }, "old-server"],
  ] as const)("refuses data that is named after the host name of %s", async ([keys, process, name]) => {
    const container = { hostName: process.Hostname, process, mounts: [mountOf(`${root}/uploads`, "/data")] };
    const ours = [dataAt("/data", "uploads")];
    await write("compose.yaml", `name: shop\nservices: {web: {image: web, ${keys}}}`);
    const before = { ...container, usesHostNetwork: keys === "network_mode: host" };
    await plan(before, ours);
    await write(`uploads/rabbit@${name}/queue`, "data");
    await expect(plan(before, ours)).rejects.toThrow(`hostname: "${name}"`);
    await write("compose.yaml", `name: shop\nservices: {web: {image: web, hostname: ${name}}}`);
    await plan(container, ours);
  });

  it("refuses a read-only mount that Docker lacks, or for which it has another file", async () => {
    await write("compose.yaml", "name: shop\nservices: {web: {image: web, volumes: [./open.conf:/site.conf:ro]}}\n");
    await write("open.conf", "no password");
    const ours = [{ target: "/site.conf", kind: "sent" } as const];
    await expect(plan({}, ours)).rejects.toThrow("open.conf at /site.conf, but shop-web-1 does not");
    const mounts = [mountOf(`${root}/site.conf`, "/site.conf", { isWritable: false })];
    await expect(plan({ mounts }, ours)).rejects.toThrow(`differs from ${root}/open.conf here`);
  });

  it("refuses a file that differs from the containers", async () => {
    await expect(plan({ usesHostNetwork: true }, [])).rejects.toThrow("in its network mode");
    await expect(plan({}, [dataAt("/db", "keelson/db")])).rejects.toThrow("but shop-web-1 does not");
    const docker = { containers: [containerOf("other")], others: [], volumes: new Map() };
    expect(() => requireContainers({} as Site, openProject(), docker)).toThrow("no container of the service web");
    await write("prod.yaml", "services: {}");
    const files = ["compose.yaml", "prod.yaml", "deleted.yaml"].map((name) => join(root, name));
    await expect(plan({ directory: root, files }, [])).rejects.toThrow(/^Docker has started \S+ with prod.yaml, .*$/);
  });

  it.for<[Process, string[]]>([
    [{}, []],
    [{ Env: ["PATH=/bin", "PASSWORD=secret", "HTTP_PROXY=http://proxy.example"] }, ["the variable HTTP_PROXY"]],
    [{ Env: ["PATH=/bin", "PASSWORD=other"] }, ["the variable PASSWORD"]],
    [{ Env: ["PATH=/bin", "LOGIN=on"] }, ["the variable PASSWORD", "the variable LOGIN"]],
    [{ Cmd: ["serve", "--password=secret"], User: "app" }, ["its command", "its user"]],
  ])("finds in a container with %j the changes %j", ([present, changes]) => {
    const image = { Env: ["PATH=/bin"], Cmd: ["serve"] };
    const same = { ...image, Env: ["PATH=/bin", "PASSWORD=secret"] };
    const services = [...openProject().services.values()];
    expect(services.flatMap((service) => listChanges(service, { ...same, ...present }, image))).toEqual(changes);
  });

  it("lets a takeover continue only with the variables that it began with", () => {
    const record = { projectDigest: digestProject(openProject()) };
    requireSameProject(openProject(), record, []);
    expect(() => requireSameProject(openProject({}), record, [])).toThrow("--forget-data shop:settings");
    requireSameProject(openProject({}), record, ["shop:settings"]);
  });

  it("refuses the devices that a container could no longer open", async () => {
    const planWith = (path: string, more = {}) =>
      plan({ mounts: [mountOf(path, "/device")] }, [{ target: "/device", kind: "machine", path }], more);
    await planWith("/dev/null");
    await expect(planWith("/dev/tty")).rejects.toThrow("could no longer open a device");
    await planWith("/dev/tty", { forgetData: ["web:devices"] });
    await write("compose.yaml", "name: shop\nservices:\n  web: {image: web, privileged: true}\n");
    await expect(plan({}, [])).rejects.toThrow("would no longer get all devices");
  });
});
