import { expect, it } from "vitest";
import type { DockerMount } from "./inventory.ts";
import { listNeighbours, listWriters, matchData } from "./matching.ts";
import type { Replica } from "./replicas.ts";
import { containerOf, mountOf } from "./testing.ts";

const replicaOf = (mounts: Record<string, string | undefined>, index = 1, service = "db"): Replica => ({
  service,
  index,
  mounts: Object.entries(mounts).map(([target, path]) =>
    path === undefined ? { target, kind: "sent" } : { target, kind: "data", path },
  ),
});
const match = (ours: Record<string, string | undefined>, mounts: DockerMount[]) =>
  matchData([replicaOf(ours)], [containerOf("db", { mounts })], new Map());
const listPaths = ({ pairs }: ReturnType<typeof matchData>) => pairs.map((one) => `${one.ofDocker} ${one.ofKeelson}`);

it("pairs data by its mount point, and names an anonymous volume after its container", () => {
  const anonymous = "a".repeat(64);
  const { pairs } = match({ "/data": "/k/new", "/cache": "/k/anon" }, [
    mountOf("old", "/data"),
    mountOf(anonymous, "/cache"),
  ]);
  expect(pairs).toEqual([
    { name: "shop-db-1:/cache", ofDocker: `/docker/${anonymous}`, ofKeelson: "/k/anon" },
    { name: "old", ofDocker: "/docker/old", ofKeelson: "/k/new" },
  ]);
});

it("gives each replica the volume of one container, even if their numbers have gaps", () => {
  const containers = [5, 2].map((number) => containerOf("db", { number, mounts: [mountOf(`v${number}`, "/data")] }));
  const replicas = [1, 2].map((index) => replicaOf({ "/data": `/k/${index}` }, index));
  expect(listPaths(matchData(replicas, containers, new Map()))).toEqual(["/docker/v2 /k/1", "/docker/v5 /k/2"]);
});

it("copies a directory inside another one only if it comes from elsewhere", () => {
  const ours = { "/a": "/k/data", "/b": "/k/data/sub", "/c": "/k/data/other" };
  const mounts = [mountOf("/home/data/sub", "/b"), mountOf("/mnt/other", "/c"), mountOf("/home/data", "/a")];
  expect(listPaths(match(ours, mounts))).toEqual(["/home/data /k/data", "/mnt/other /k/data/other"]);
});

it("finds a volume by its name if its service has no container", () => {
  const volumes = new Map(Object.entries({ shop_db: "/docker/shop_db", blog_db: "/docker/blog_db", nfs: undefined }));
  const replica = replicaOf({ "/data": "/var/lib/rkt/volumes/shop_db", "/nfs": "/var/lib/rkt/volumes/nfs" });
  expect(listPaths(matchData([replica], [], volumes))).toEqual(["/docker/shop_db /var/lib/rkt/volumes/shop_db"]);
});

it("skips no mount", () => {
  const mounts = [
    mountOf("uploads", "/uploads"),
    mountOf("/srv/site", "/site", { isWritable: false }),
    mountOf("scratch", "/var/cache/app"),
    mountOf("plugin", "/media", { source: undefined }),
    mountOf("/home/app.conf", "/etc/app.conf"),
  ];
  const { pairs, others } = match({ "/etc/app.conf": undefined, "/media": "/k/media" }, mounts);
  expect(pairs).toEqual([]);
  expect(others.map(({ mount }) => mount)).toEqual(mounts);
});

it("reports the own volume of a container that has no replica, as after --scale", () => {
  const containers = [1, 2].map((number) =>
    containerOf("db", { number, mounts: [mountOf(`v${number}`, "/data"), mountOf("shared", "/shared")] }),
  );
  const { others } = matchData([replicaOf({ "/data": "/k/1", "/shared": "/k/shared" })], containers, new Map());
  expect(others.map(({ mount, isSurplus }) => [mount.name, isSurplus])).toEqual([["v2", true]]);
});

it("reports two volumes that would become one", () => {
  const { conflicts } = match({ "/a": "/k/data", "/b": "/k/data" }, [mountOf("a", "/a"), mountOf("b", "/b")]);
  expect(conflicts.flat().map(({ name }) => name)).toEqual(["a", "b"]);
});

it("finds the other containers that can write to the data", () => {
  const others = [
    containerOf("above", { mounts: [mountOf("/srv", "/x")] }),
    containerOf("inside", { mounts: [mountOf("/srv/db/wal", "/x")] }),
    containerOf("beside", { mounts: [mountOf("/srv/db2", "/x")] }),
    containerOf("reader", { mounts: [mountOf("/srv/db", "/x", { isWritable: false })] }),
    containerOf("monitor", { mounts: [mountOf("/", "/host")] }),
    containerOf("stopped", { mounts: [mountOf("/srv/db", "/x")], isRunning: false }),
  ];
  const writers = listWriters(others, ["/srv/db"]);
  expect(writers.map(({ service }) => service)).toEqual(["above", "inside"]);
});

it("finds the containers of other projects that would lose their connection", () => {
  const own = [containerOf("web", { networks: ["shop_default", "proxy", "old"] })];
  const others = [
    containerOf("traefik", { networks: ["proxy"] }),
    containerOf("stopped", { networks: ["old"], isRunning: false }),
  ];
  expect(listNeighbours(own, others).map(({ network, other }) => [network, other.service])).toEqual([
    ["proxy", "traefik"],
  ]);
});
