// Generates the requests that the credential of a project could write by hand. Their fields may each be harmless and
// still add up to an escape. So every request that the cluster accepts is started on a model of a machine, which knows
// nothing about the checks: it writes the files, mounts the archives, parses the flags as rkt does, and follows links.
import { posix } from "node:path";
import { parseRunArguments } from "@keelson/pods/internal";
import { explainUnit, listVolumes } from "@keelson/services/definition";
import { quoteWord } from "@keelson/unit";
import fc from "fast-check";
import { expect, it } from "vitest";

const UNIT = "shop-web@1.service";
const IMAGE = "docker.io/library/web:1";
const SENT = "%t/fleet/files/%n";
const DELIVERED = `/run/fleet/files/${UNIT}`;
const OWN_VOLUME = "/var/lib/rkt/volumes/shop_data";
const FOREIGN_VOLUME = "/var/lib/rkt/volumes/blog_data";

interface Request {
  readonly files: { path: string; data?: string }[];
  readonly archives: { path: string; image: string }[];
  readonly volumes: { source: string; options: string; target: string }[];
  /** The file from which a variable of the container gets its value. */
  readonly variable: string | undefined;
  readonly command: string[];
}

/** Few names, so that the paths of different fields often meet. */
const TOP_PATHS = ["files/site", "files/site2", "files/command"];
const filePath = fc
  .tuple(fc.constantFrom(...TOP_PATHS), fc.constantFrom("", "", "", "/link", "/link", "/sub", "/sub/link"))
  .map((parts) => parts.join(""));
const rarely = <T>(usual: fc.Arbitrary<T>, rare: fc.Arbitrary<T>) =>
  fc.oneof({ arbitrary: usual, weight: 5 }, { arbitrary: rare, weight: 1 });

const requests: fc.Arbitrary<Request> = fc
  .array(fc.record({ path: filePath, data: fc.constantFrom("", undefined) }), { minLength: 1, maxLength: 4 })
  .chain((files) => {
    const listed = fc.constantFrom(...files.map(({ path }) => `${SENT}/${path}`));
    const other = fc.oneof(
      filePath.map((path) => `${SENT}/${path}`),
      fc.constantFrom(OWN_VOLUME, OWN_VOLUME, FOREIGN_VOLUME, "/etc", SENT),
    );
    const suffix = fc.constantFrom("/link", "/", "/.", "/..", "/../site/link", "//link", "%%2Clink");
    const volume = fc.record({
      source: fc.tuple(rarely(listed, other), rarely(fc.constant(""), suffix)).map((parts) => parts.join("")),
      options: rarely(
        fc.constantFrom(",readOnly=true", ",readOnly=true,idmap=true"),
        fc.constantFrom("", ",idmap=true"),
      ),
      target: rarely(fc.constantFrom("/a", "/a/b", "/c"), fc.constant("/d,readOnly=false")),
    });
    const archive = fc.record({ path: fc.constantFrom(...TOP_PATHS), image: fc.constant("fleet.internal/shop/files") });
    const pieces = fc.constantFrom("a", '\\"', "\\\\", "\\", '"', '","B=', '"],"user":{"uid":0},"other":["');
    return fc.record({
      files: fc.constant(files),
      archives: fc.array(archive, { maxLength: 2 }),
      volumes: fc.array(volume, { minLength: 1, maxLength: 2 }),
      variable: rarely<string | undefined>(
        fc.constant(undefined),
        fc.array(pieces, { maxLength: 3 }).map((parts) => parts.join("")),
      ),
      command: rarely<string[]>(fc.constant([]), fc.constant(["--", `--volume=v9,kind=host,source=${FOREIGN_VOLUME}`])),
    });
  });

function listArguments({ volumes, variable, command }: Request): string[] {
  const mounts = volumes.flatMap(({ source, options, target }, i) => [
    `--volume=v${i},kind=host,source=${source}${options}`,
    `--mount=volume=v${i},target=${target}`,
  ]);
  const secrets = variable === undefined ? [] : ["--secret=key,type=env,target=KEY"];
  return ["--net=none", IMAGE, ...mounts, ...secrets, ...command];
}

function listOptions(request: Request) {
  const prepare = ["/usr/lib/rkt/rt-prepare", "%N", ...listArguments(request)].map(quoteWord).join(" ");
  const settings = { PrivateMounts: "yes", PrivateNetwork: "yes", DevicePolicy: "closed", ExecStartPre: prepare };
  return Object.entries(settings).map(([name, value]) => ({ section: "Service", name, value }));
}

function isAccepted(request: Request): boolean {
  const { files, archives, variable } = request;
  const container = {
    project: "shop",
    image: IMAGE,
    files: variable === undefined ? files : [...files, { path: "secrets/key/text", data: variable }],
    archives,
    secrets: [],
    isOwnDirectory: (path: string) => path === OWN_VOLUME,
    mayPublish: () => false,
  };
  return explainUnit(listOptions(request), container, (data) => data) === undefined;
}

/** The files of a machine on which a request has been installed. */
class Machine {
  readonly #kinds = new Map<string, "file" | "directory" | "link">();

  constructor({ files, archives }: Request) {
    for (const path of ["/etc", OWN_VOLUME, FOREIGN_VOLUME]) this.#add(path, "directory");
    for (const { path, data } of files) this.#add(`${DELIVERED}/${path}`, data === undefined ? "directory" : "file");
    // The sender chooses what is in an archive, and an earlier container what is in the volume.
    for (const top of [...archives.map(({ path }) => `${DELIVERED}/${path}`), OWN_VOLUME]) {
      this.#add(top, "directory");
      this.#add(`${top}/link`, "link");
      this.#add(`${top}/sub`, "link");
    }
  }

  /** Returns the path that the kernel would mount, or undefined if it is missing. Every link leads to /etc. */
  resolve(path: string): string | undefined {
    let found = "/";
    for (const name of path.split("/")) {
      found = posix.join(found, name);
      if (this.#kinds.get(found) === "link") return "/etc";
      if (found !== "/" && !this.#kinds.has(found)) return undefined;
    }
    return found;
  }

  #add(path: string, kind: "file" | "directory" | "link"): void {
    for (let at = posix.dirname(path); at !== "/"; at = posix.dirname(at)) this.#kinds.getOrInsert(at, "directory");
    this.#kinds.set(path, kind);
  }
}

/** Returns undefined if rkt refuses the arguments, so that no container starts. */
function parseOnMachine(request: Request) {
  const specifiers: Record<string, string> = { "%t": "/run", "%n": UNIT, "%%": "%" };
  const expand = (word: string) => word.replaceAll(/%./g, (found) => specifiers[found] ?? found);
  try {
    return parseRunArguments(listArguments(request).map(expand)).request;
  } catch {
    return undefined;
  }
}

/** Returns everything that a request would get beyond its own files and its own volume. */
function listEscapes(request: Request): string[] {
  const machine = new Machine(request);
  const escapes: string[] = [];
  for (const volume of parseOnMachine(request)?.volumes ?? []) {
    if (volume.kind !== "host") continue;
    const mounted = machine.resolve(volume.source);
    if (mounted === undefined || mounted === OWN_VOLUME) continue;
    if (!mounted.startsWith(`${DELIVERED}/files/`)) escapes.push(`mounts ${mounted}`);
    else if (!volume.readOnly) escapes.push(`can change ${mounted}, which root may read at the next start`);
  }
  for (const { path } of listVolumes(listOptions(request), UNIT))
    if (path !== OWN_VOLUME) escapes.push(`has ${path} backed up and moved as its own`);
  if (request.variable !== undefined) {
    const config = `{"env":["KEY=${request.variable}","PATH=/bin"]}`;
    const shape = /^\{"env":\["(?:[^"\\]|\\.)*","PATH=\/bin"\]\}$/;
    if (!shape.test(config)) escapes.push(`gives crun ${config}`);
  }
  return escapes;
}

it("accepts no combination of files, archives, mounts and variables that reaches beyond the project", () => {
  const accepted: Request[] = [];
  const property = fc.property(requests, (request) => {
    if (!isAccepted(request)) return;
    accepted.push(request);
    expect(listEscapes(request)).toEqual([]);
  });
  fc.assert(property, { numRuns: 5_000 });
  // A check that refuses everything would pass too.
  const mountsArchive = ({ archives, volumes }: Request) =>
    volumes.some(({ source }) => archives.some(({ path }) => source === `${SENT}/${path}`));
  expect(accepted.filter(mountsArchive).length).toBeGreaterThan(50);
  expect(accepted.filter(({ variable }) => variable?.includes('"')).length).toBeGreaterThan(0);
});

it("has a model that notices a link inside an archive", () => {
  const request: Request = {
    files: [{ path: "files/site" }, { path: "files/site/link", data: "" }],
    archives: [{ path: "files/site", image: "fleet.internal/shop/files" }],
    volumes: [{ source: `${SENT}/files/site/link`, options: ",readOnly=true", target: "/a" }],
    variable: undefined,
    command: [],
  };
  expect(listEscapes(request)).toEqual(["mounts /etc"]);
  expect(listEscapes({ ...request, archives: [] })).toEqual([]);
});
