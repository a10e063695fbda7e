import { expect, it } from "vitest";
import { translateProject } from "../index.ts";
import { formatAssignments } from "../print.ts";
import { load, web } from "../testing.ts";
import type { Origin } from "./origin.ts";
import { NOTHING_DEPLOYED } from "./written-files.ts";

const ORIGIN: Origin = {
  paths: [
    { source: "./uploads", path: "/srv/shop/uploads" },
    { source: "./a.conf", path: "/srv/shop/a.conf", warning: "is not sent" },
  ],
  keepsPorts: true,
};
const TIE = "StateDirectory=rkt/projects/.pins/shop.from-docker";

function translate(keys: string, origin = ORIGIN) {
  const project = load(web(keys), { "a.conf": "", "b.conf": "", "uploads/": "", "conf/b.conf": "" });
  const [service] = translateProject(project, new Map(), () => [], { ...NOTHING_DEPLOYED, origin });
  const { errors, warnings } = project.report;
  const seeds = service?.directories.filter(({ seed }) => seed !== undefined);
  return { unit: formatAssignments(service?.assignments ?? []), seeds, errors: [...errors], warnings: [...warnings] };
}

it.for([
  ["./uploads:/a", "/srv/shop/uploads:/a:rw"],
  ["./uploads/:/a:ro", "/srv/shop/uploads:/a:ro"],
  ["./a.conf:/a:ro", "/srv/shop/a.conf:/a:ro"],
  ["/srv/shop/uploads:/a", "/srv/shop/uploads:/a:rw"],
])("uses %s where it is, and sends nothing", ([mount, volume = ""]) => {
  const { unit, seeds } = translate(`volumes: ["${mount}"]`);
  expect(unit).toContain(`Volume=${volume}`);
  expect(unit).toContain(`rt-create existing ${volume.split(":")[0]}`);
  expect(seeds).toEqual([]);
});

it("treats a later mount by its place", () => {
  expect(translate("volumes: [./uploads/new:/a]").unit).toContain("Volume=/srv/shop/uploads/new:/a:rw");
  expect(translate("volumes: [./uploads/new:/a:ro]").unit).toContain("rt-create existing /srv/shop/uploads/new");
  expect(translate("volumes: [./b.conf:/a:ro]").unit).toContain("Volume=./b.conf:/a:ro");
  expect(translate("volumes: [.:/a]").errors.join()).toContain("its part ./uploads came from Docker");
});

it("gives a full path in the project the copy that a move between servers has made", () => {
  const path = "/var/lib/rkt/projects/shop/uploads";
  const { directory } = load(web(""));
  const { unit } = translate(`volumes: ["${directory}/uploads:/a"]`, {
    ...ORIGIN,
    paths: [{ source: "./uploads", path }],
  });
  expect(unit).toContain(`Volume=${path}:/a:rw`);
});

it("refuses a mount that Docker lacks only during the takeover", () => {
  expect(translate("volumes: [./b.conf:/a:ro]", { ...ORIGIN, requires: "all" }).errors).toHaveLength(1);
  expect(translate("volumes: [./b.conf:/a:ro]", { ...ORIGIN, requires: "writable" }).errors).toEqual([]);
});

it("says that a changed file is not sent", () => {
  expect(translate("volumes: [./a.conf:/a:ro]").warnings).toEqual(["compose.yaml:4: volumes is not sent"]);
});

it("finds a file that release 0.6.0 has copied under a flat name", () => {
  const ordinary = translate("volumes: [./conf/b.conf:/a]", { paths: [], keepsPorts: false });
  const [, path = "", name] = /^Volume=(\S+\/([^/]+)):\/a/m.exec(ordinary.unit) ?? [];
  const { unit, seeds } = translate("volumes: [./conf/b.conf:/a]", {
    paths: [{ source: `./${name}`, path }],
    keepsPorts: false,
  });
  expect(unit).toContain(`Volume=${path}:/a:rw`);
  expect(seeds).toEqual([]);
});

it("keeps a port on its machine until the file asks for the proxy", () => {
  const kept = translate("ports: [8080:80]");
  expect(kept.unit).toContain("PublishPort=8080:80/tcp");
  expect(kept.unit).toContain(TIE);
  expect(kept.warnings).toEqual([]);
  const proxied = translate("ports: [{published: 8080, target: 80, mode: ingress}]");
  expect(proxied.unit).toContain("Listen=8080:80");
  expect(proxied.unit).not.toContain(TIE);
  const withData = translate(
    "ports: [{published: 8080, target: 80, mode: ingress}, 53:53/udp]\nvolumes: [./uploads:/a]",
  );
  expect(withData.unit).toContain("Listen=8080:80");
  expect(withData.unit).toContain("PublishPort=53:53/udp");
  expect(translate("ports: [{published: 53, target: 53, protocol: udp, mode: ingress}]").errors).toHaveLength(1);
  expect(translate("ports: [8080-8081:80-81]").unit).toContain("PublishIPv6=8080:80\nPublishIPv6=8081:81");
  expect(translate("ports: [8080:80]\nscale: 2").errors.join()).toContain("mode: ingress");
});
