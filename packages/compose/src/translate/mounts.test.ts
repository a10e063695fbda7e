import { expect, it } from "vitest";
import { translateProject } from "../index.ts";
import { formatAssignments } from "../print.ts";
import { load, translate, web } from "../testing.ts";
import { type Deployed, NOTHING_DEPLOYED } from "./written-files.ts";

const FILES = { "a.conf": "", "conf/b.conf": "", "conf/": "", model: "x".repeat(2 << 20) };
const [KEPT, COPY] = ["/var/lib/rkt/projects/shop/a.conf", "/var/cache/rkt/files/shop.web.%i.a.conf"];
const DIRECTORY = "/var/lib/rkt/projects/shop/conf";
const listVolumes = (unit = "") => unit.match(/(?<=^Volume=).*/gm) ?? [];

it.each<[string, Partial<Deployed>, string]>([
  ["volumes: [./a.conf:/a]", {}, `${KEPT}:/a:rw`],
  ["volumes: [./a.conf:/a:ro]", {}, "./a.conf:/a:ro"],
  ["volumes: [./a.conf:/a]", { canWriteFiles: false }, "./a.conf:/a:ro"],
  ["volumes: [./a.conf:/a]", { canWriteFiles: false, volumes: [KEPT] }, `${KEPT}:/a:rw`],
  ["volumes: [./a.conf:/a]\nscale: 2", {}, `${COPY}:/a:rw`],
  ["volumes: [./a.conf:/a]", { countReplicas: () => 3 }, `${COPY}:/a:rw`],
  ["volumes: [./a.conf:/a]\ndeploy: {mode: global}", {}, `${COPY}:/a:rw`],
  ["volumes: [./a.conf:/a]\nx-fleet: {AtMostOnce: 10s}", {}, `${COPY}:/a:rw`],
  ["volumes: [./a.conf:/a]\nscale: 2", { volumes: [KEPT] }, `${KEPT}:/a:rw`],
  ["volumes: [./a.conf:/a, /srv:/srv]\nscale: 2", {}, `${KEPT}:/a:rw`],
  ["volumes: [./model:/a]\nscale: 2", {}, "./model:/a:ro"],
  ["volumes: [./conf/b.conf:/a]", {}, "/var/lib/rkt/projects/shop/conf_b.conf."],
  ["volumes: [./conf/b.conf:/a, ./conf:/conf]", {}, "./conf/b.conf:/a:ro"],
  ["volumes: [./gone.db:/a]", { volumes: ["/var/lib/rkt/projects/shop/gone.db"] }, "/shop/gone.db:/a:rw"],
  ["volumes: [./a.conf:/a]\nuserns_mode: auto", {}, `${KEPT}:/a:rw,idmap`],
  ["volumes: [./conf:/a:ro]", { volumes: [DIRECTORY] }, "./conf:/a:ro"],
  ["volumes: [./conf:/a:ro]", { volumesOfOthers: [DIRECTORY] }, `${DIRECTORY}:/a:ro`],
  ["volumes: [./conf:/a:ro]", { volumesOfOthers: ["/var/lib"] }, "./conf:/a:ro"],
  ["volumes: [./gone:/a:ro]", {}, "./gone/:/a:ro"],
  ["volumes: [{type: bind, source: /srv, target: /a, bind: {recursive: disabled}}]", {}, "/srv:/a:rw,bind"],
])("mounts %j in a cluster with %j as %s", (keys, deployed, volume) => {
  const [service] = translateProject(load(web(keys), FILES), new Map(), () => [], { ...NOTHING_DEPLOYED, ...deployed });
  expect(listVolumes(formatAssignments(service?.assignments ?? []))[0]).toContain(volume);
});

it("shows a written file to its readers, and leaves the ports of its writer on the ingress", () => {
  const { units } = translate(
    `${web("volumes: [./a.conf:/a]\nports: [81:80]")}  reader: {image: a, volumes: [./a.conf:/b:ro]}`,
    FILES,
  );
  expect(units.map((unit) => listVolumes(unit))).toEqual([[`${KEPT}:/a:rw`], [`${KEPT}:/b:ro`]]);
  expect(units[0]).toContain("Listen=81");
});

it("lends volumes through a chain of services, on one machine", () => {
  const { units, errors } = translate(`volumes: {v: }
services:
  a: {image: x, volumes: [v:/v, /cache, /srv:/own]}
  b: {image: x, volumes_from: ["a:ro"], volumes: [/mnt:/own], depends_on: [a]}
  c: {image: x, volumes_from: ["service:b"]}`);
  expect(errors).toEqual([]);
  expect(listVolumes(units[2])).toEqual(["/mnt:/own:rw", "shop_v:/v:ro", "shop_a.cache.1:/cache:ro"]);
  expect(units.map((unit) => unit.match(/After=.*/g))).toEqual([null, ["After=a.service"], ["After=b.service"]]);
});

it.each([
  ["volumes_from: [container:db]", "cannot name a container"],
  ["volumes_from: [gone]", "is not defined"],
  ["volumes_from: [db:z]", "write ro or rw"],
  ["volumes_from: [web]", "has a cycle"],
  ["volumes_from: [db]\ndeploy: {mode: global}", "on one machine"],
  ["volumes: [{type: bind, source: ./gone, target: /a, bind: {create_host_path: false}}]", "does not exist"],
  ["volumes: [{type: bind, source: /a, target: /a, bind: {recursive: writable}}]", "recursive"],
])("refuses %j", (keys, message) => {
  expect(translate(`${web(keys)}  db: {image: db}`).errors).toEqual([expect.stringContaining(message)]);
});

it("creates no directory of the machine without create_host_path", () => {
  const mount = "{type: bind, source: /a, target: /a, bind: {create_host_path: false}}";
  expect(translate(web(`volumes: [${mount}, /b:/b]`)).directories).toEqual([["/b undefined"]]);
});

it.each([
  ["v:/v:nocopy", "", "ExecStartPre=/usr/lib/rkt/rt-create volume /var/lib/rkt/volumes/shop_v 0:0"],
  [
    "v:/v:nocopy",
    "driver_opts: {type: nfs, device: 'nas:/v'}",
    "RKT_IS_FILLED=1 /usr/lib/rkt/rt-create volume /var/lib/rkt/volumes/shop_v 0:0",
  ],
  ["v:/v", "driver_opts: {device: /srv, o: 'bind,ro'}", "Volume=/srv:/v:ro"],
])("keeps the options of %s with {%s}", (mount, definition, line) => {
  expect(translate(`${web(`volumes: [${mount}]`)}volumes: {v: {${definition}}}`).units[0]).toContain(line);
});

it.each([
  ["auto", ["/srv:/a:ro,idmap", "/proc:/b:ro", "/var/lib/rkt/projects/shop/data:/c:rw,idmap"]],
  ["host", ["/srv:/a:ro", "/proc:/b:ro", "/var/lib/rkt/projects/shop/data:/c:rw"]],
])("mounts the paths of a service with userns_mode: %s", (mode, volumes) => {
  const { units } = translate(web(`userns_mode: ${mode}\nvolumes: [/srv:/a:ro, /proc:/b:ro, ./data:/c]`));
  expect(listVolumes(units[0])).toEqual(volumes);
});

it("refuses a user namespace that would write to a file server", () => {
  const volumes = "volumes: {v: {driver_opts: {type: nfs, device: 'nas:/v'}}}";
  const listErrors = (mount: string) => translate(web(`userns_mode: auto\nvolumes: [${mount}]`) + volumes).errors;
  expect(listErrors("v:/v")).toEqual([expect.stringContaining("add :ro, or remove userns_mode")]);
  expect(listErrors("v:/v:ro")).toEqual([]);
});
