import { describe, expect, it } from "vitest";
import { ociConfig } from "./pod-container.ts";
import { podLayout } from "./pod-files.ts";
import { planOf } from "./testing.ts";
import { parseVolumeFlag } from "./volumes.ts";

const parse = (text: string) => parseVolumeFlag("--volume", text);
const filesOf = (argv: readonly string[], input = {}) =>
  Object.fromEntries(
    podLayout(planOf(argv, input), { podDirectory: "/pod" }).files.map((file) => [file.path, file.content]),
  );

describe("a tmpfs volume", () => {
  it.each([
    ["t,kind=tmpfs", ["nosuid", "nodev", "mode=1777", "tmpcopyup"], false],
    ["t,kind=tmpfs,rw,size=16m,mode=0700", ["nosuid", "nodev", "mode=0700", "tmpcopyup", "size=16m"], false],
    ["t,kind=tmpfs,ro,noexec,suid,dev,notmpcopyup", ["suid", "dev", "mode=1777", "noexec"], true],
    [
      "t,kind=tmpfs,readOnly=true,uid=5,gid=6,nr_inodes=1k,size=50%",
      ["nosuid", "nodev", "mode=1777", "tmpcopyup", "uid=5", "gid=6", "nr_inodes=1k", "size=50%"],
      true,
    ],
  ])("takes the options of podman's --tmpfs: %s", (text, options, readOnly) => {
    expect(parse(text)).toEqual({ name: "t", kind: "tmpfs", options, readOnly, isOwnedByUser: false });
  });

  it.each([
    ["t,kind=tmpfs,size=lots", '"size=lots" is not an option of a tmpfs'],
    ["t,kind=tmpfs,size", '"size" is not'],
    ["t,kind=tmpfs,source=/a", '"source=/a" is not'],
    ["t,kind=tmpfs,exec,noexec", '"noexec" contradicts exec'],
    ["t,kind=tmpfs,mode=700,mode=755", '"mode=755" contradicts mode=700'],
    ["t,kind=tmpfs,constructor", '"constructor" is not'],
    ["T,kind=tmpfs", "is not a name"],
  ])("refuses %s", (text, message) => expect(() => parse(text)).toThrow(message));

  it("is mounted by the OCI runtime, and belongs to the app's user with U", () => {
    const plan = planOf([
      "--volume=t,kind=tmpfs,U,size=1m",
      "one",
      "--user=web",
      "--mount=volume=t,target=/t,readOnly=true",
    ]);
    const [app] = plan.apps;
    expect(app && ociConfig(plan, app, "/pod").mounts.find(({ destination }) => destination === "/t")).toEqual({
      destination: "/t",
      type: "tmpfs",
      source: "tmpfs",
      options: ["ro", "rprivate", "nosuid", "nodev", "mode=1777", "tmpcopyup", "size=1m", "uid=1000", "gid=1001"],
    });
  });
});

it.for([
  ["/dev/null", false],
  ["/dev/sda", true],
  ["/srv/data", true],
] as const)("mounts %s with nodev: %s", ([source, isClosed]) => {
  const plan = planOf([`--volume=v,kind=host,source=${source}`, "one", "--mount=volume=v,target=/v"]);
  const mounts = plan.apps.flatMap((app) => ociConfig(plan, app, "/pod").mounts);
  expect(mounts.find(({ destination }) => destination === "/v")?.options?.includes("nodev")).toBe(isClosed);
});

describe("a volume on /etc", () => {
  const FILES = ["/etc/resolv.conf", "/etc/hosts", "/etc/hostname"];
  const mountsOf = (...targets: string[]) => {
    const plan = planOf([
      "--volume=v,kind=host,source=/srv",
      "one",
      ...targets.map((target) => `--mount=volume=v,target=${target}`),
    ]);
    const wanted = ["/etc", ...FILES];
    return plan.apps.flatMap((app) =>
      ociConfig(plan, app, "/pod")
        .mounts.filter(({ destination }) => wanted.includes(destination))
        .map(({ destination, source }) => `${source} ${destination}`),
    );
  };

  it("does not hide the pod's files there", () => {
    expect(mountsOf("/etc")).toEqual(["/srv /etc", ...FILES.map((path) => `/pod${path} ${path}`)]);
  });

  it("can replace one of them", () => {
    expect(mountsOf("/etc", "/etc/hosts")).toEqual([
      "/srv /etc",
      "/srv /etc/hosts",
      "/pod/etc/resolv.conf /etc/resolv.conf",
      "/pod/etc/hostname /etc/hostname",
    ]);
  });
});

describe("a new volume", () => {
  const image = { run: { volumes: ["/data"], user: "web" } };

  it("is listed with its mount point and the app's user for rt-volumes", () => {
    const named = ["--volume=n,kind=host,source=/var/lib/rkt/volumes/db", "--volume=e,kind=empty", "one"];
    const mounts = ["--mount=volume=n,target=/n", "--mount=volume=e,target=/e"];
    expect(filesOf([...named, ...mounts], image)["apps/one/volumes"]).toBe(
      "volumes/one-data\n/data\n1000:1001\nvolumes/e\n/e\n1000:1001\n/var/lib/rkt/volumes/db\n/n\n1000:1001\n",
    );
  });

  it.each([
    ["a directory of the machine", "kind=host,source=/srv"],
    ["a directory in a named volume", "kind=host,source=/var/lib/rkt/volumes/db/sub"],
    ["the marks of the volumes", "kind=host,source=/var/lib/rkt/volumes/.filled"],
    ["a volume with a mode of its own", "kind=empty,mode=0700"],
    ["a tmpfs", "kind=tmpfs"],
  ])("is not %s", (_title, volume) => {
    const files = filesOf([`--volume=v,${volume}`, "one", "--mount=volume=v,target=/v"]);
    expect(Object.keys(files)).not.toContain("apps/one/volumes");
  });

  it("is filled by the first app that mounts it", () => {
    const files = filesOf([
      "--volume=v,kind=empty",
      "one",
      "--mount=volume=v,target=/a",
      "two",
      "--mount=volume=v,target=/b",
    ]);
    expect(files["apps/one/volumes"]).toBe("volumes/v\n/a\n0:0\n");
    expect(Object.keys(files)).not.toContain("apps/two/volumes");
  });

  it("adds no lines to the list when its path has line ends", () => {
    const files = filesOf(["one"], { run: { volumes: ["/a\n/b\n0:0\n/etc"] } });
    expect(Object.keys(files)).not.toContain("apps/one/volumes");
  });

  it("of a unit is kept outside of the pod, under its mount point", () => {
    const plan = planOf(["one"], { ...image, volumeDirectory: "/var/lib/rkt/volumes/.units/web" });
    expect(plan.volumes).toEqual([
      {
        kind: "host",
        name: "one-data",
        source: "/var/lib/rkt/volumes/.units/web/%2Fdata",
        readOnly: false,
        recursive: true,
      },
    ]);
    expect(
      podLayout(plan, { podDirectory: "/pod" }).files.find(({ path }) => path === "apps/one/volumes")?.content,
    ).toBe("/var/lib/rkt/volumes/.units/web/%2Fdata\n/data\n1000:1001\n");
  });
});

describe("the sysctls of a pod's network", () => {
  const PORTS = "net.ipv4.ip_unprivileged_port_start";

  it("let every user bind low ports and send pings", () => {
    expect(filesOf(["one"])["sysctls"]).toBe(
      "-net/ipv4/ip_unprivileged_port_start 0\n-net/ipv4/ping_group_range 0 2147483647\n",
    );
    const plan = planOf(["--net=none", "one"]);
    expect(plan.apps.map((app) => ociConfig(plan, app, "/pod").linux.sysctl?.[PORTS])).toEqual(["0"]);
  });

  it("can be changed by the request, and are not set by crun, which did not create the network", () => {
    const argv = [`--sysctl=${PORTS}=80`, "--sysctl=kernel.sem=1 2 3 4", "one"];
    expect(filesOf(argv)["sysctls"]).toContain("\nnet/ipv4/ip_unprivileged_port_start 80\n");
    const plan = planOf(argv);
    expect(plan.apps.map((app) => ociConfig(plan, app, "/pod").linux.sysctl)).toEqual([{ "kernel.sem": "1 2 3 4" }]);
  });

  it("stay those of the machine with its network", () => {
    expect(Object.keys(filesOf(["--net=host", "one"]))).not.toContain("sysctls");
    const plan = planOf(["--net=host", "one"]);
    expect(plan.apps.map((app) => ociConfig(plan, app, "/pod").linux.sysctl)).toEqual([undefined]);
  });
});

it.each([
  ["a named volume", "/var/lib/rkt/volumes/db", [], ["/db"]],
  ["a named volume, if it exists already", "/var/lib/rkt/volumes/db", ["%2Fdb%2Frows"], ["/db", "/db/rows"]],
  ["a read-only volume", "/var/lib/rkt/volumes/db,readOnly=true", [], ["/db", "/db/rows"]],
  ["a directory of the machine", "/srv/db", [], ["/db", "/db/rows"]],
])("mounts a volume of the image inside %s", (_, source, existingVolumes, paths) => {
  const plan = planOf([`--volume=v,kind=host,source=${source}`, "one", "--mount=volume=v,target=/db"], {
    run: { volumes: ["/db/rows/"] },
    existingVolumes,
  });
  expect(plan.apps[0]?.mounts.map(({ path }) => path)).toEqual(paths);
});
