// The real Traefik verifies the translation of its labels. Docker Compose starts each generated project on a real Docker Engine, our ingress gets the
// translated rules, and both get the same requests.
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { connect } from "node:tls";
import { readComposeSpecs, readDefinitions, readProject } from "@keelson/deploy";
import type { HostRule } from "@keelson/proxy/core";
import { condaProgram, debianTree, type Prng, runProcess, scaled, tempDir, withSeeds } from "@keelson/testkit";
import { CoreError } from "@keelson/types";
import { expect, it } from "vitest";
// @boundaries-ignore The lab of the proxy's tests is not a part of its package.
import { EMPTY, KEYS, type LabMachine, openNetwork } from "../../packages/proxy/test/lab.ts";
// @boundaries-ignore Its replicas belong to that lab.
import { send, serviceOn, startReplica } from "../../packages/proxy/test/traffic.ts";
// @boundaries-ignore Only fleetd turns settings into rules, and this test runs none.
import { buildRules } from "../../packages/services/src/traffic/core/host-settings.ts";
import { DOCKER_PACKAGES, listWithLibraries, startDockerEngine } from "../harness/docker-engine.ts";
import { BACKENDS, generateProject, HOST, OFFICE, STREET, USERS } from "../harness/traefik-projects.ts";

const PROJECTS = 60;
const PATHS = [
  "/",
  "/x",
  "/login",
  "/login/x",
  "/api",
  "/api/x",
  "/api/admin",
  "/api/admin/x",
  "/admin",
  "/admin/",
  "/admin/x",
];
/** Paths that Traefik matches with a prefix, although they are not below it as they are written. */
const LOOKALIKES = ["/api-docs", "/administrator", "/api/admins", "/%61dmin/x", "//admin/x"];
const DOT_SEGMENTS = ["/api/../admin/x", "/api/../x"];
const POLL = { timeout: scaled(60_000), interval: 50 };

async function findPrograms() {
  if (process.getuid?.() !== 0) return "needs root";
  const [traefik, compose] = [await condaProgram("traefik"), await condaProgram("docker-compose")];
  if (!traefik.ok) return traefik.reason;
  if (!compose.ok) return compose.reason;
  const docker = await debianTree(DOCKER_PACKAGES, "trixie");
  if (!docker.ok) return docker.reason;
  const haproxy = await debianTree(["base-files", "dnsmasq-base", "haproxy", "nftables"], "trixie");
  if (!haproxy.ok) return haproxy.reason;
  return {
    traefik: join(traefik.bin, "traefik"),
    compose: join(compose.bin, "docker-compose"),
    docker: docker.dir,
    haproxy: haproxy.dir,
  };
}

const programs = await findPrograms();
if (typeof programs === "string") process.stdout.write(`skipped: ${programs}\n`);

/** Returns the rules that a deploy of a directory gives the ingress, or undefined if the deploy is refused. */
async function translate(directory: string): Promise<HostRule[] | undefined> {
  const host = {
    readFile: async () => undefined,
    quadletFiles: async () => [],
    warn() {},
    signal: new AbortController().signal,
  };
  try {
    const project = readProject(host, {}, { paths: [directory], skipsDockerTools: true });
    const composeSpecs = await readComposeSpecs(project, async () => []);
    const { definitions } = await readDefinitions(host, [], {
      composeSpecs,
      existing: [],
      image: undefined,
      isResolving: false,
    });
    return definitions.flatMap(({ name, settings }) =>
      buildRules(name, { ...settings, withoutLogin: settings.withoutLogin ?? [] }),
    );
  } catch (error) {
    if (error instanceof CoreError && /^\S+:\d+: /.test(error.message)) return undefined;
    throw error;
  }
}

interface Request {
  readonly path: string;
  readonly user?: string;
  readonly from: string;
}

/** The addresses vary, because the ingress slows down an address that sends wrong passwords. */
const listRequests = (rng: Prng): Request[] =>
  [...PATHS, ...LOOKALIKES, ...DOT_SEGMENTS].flatMap((path) =>
    [undefined, ...USERS].flatMap((user) =>
      [OFFICE, STREET].map((network) => ({ path, user, from: `${network}.${rng.between(1, 254)}` })),
    ),
  );

/** Returns the name of the service that answered, or else the status. */
async function ask(machine: LabMachine, port: number, { path, user, from }: Request): Promise<string> {
  const socket = await machine.connect(port, "127.0.0.1", from);
  const headers = { host: HOST, ...(user && { authorization: `Basic ${btoa(`${user}:${user}`)}` }) };
  if (port !== 443) return await send(socket, { path, headers });
  const secure = connect({ socket, servername: HOST, rejectUnauthorized: false });
  await once(secure, "secureConnect");
  return await send(secure, { path, headers });
}

const isService = (answer: string): boolean => answer in BACKENDS;

it.skipIf(typeof programs === "string")(
  "admits no request that Traefik refuses",
  { timeout: scaled(900_000) },
  async () => {
    if (typeof programs === "string") return;
    await using parts = new AsyncDisposableStack();
    const work = parts.use(await tempDir("traefik"));
    const addMachine = await openNetwork(parts, programs.haproxy);
    const [ours, theirs] = [await addMachine(1), await addMachine(2)];
    const netns = join(dirname(theirs.options?.procNet ?? ""), "ns/net");
    const engine = await startDockerEngine(parts, { tree: programs.docker, directory: work.path, netns });
    const busybox = join(programs.docker, "usr/bin/busybox");
    await engine.importImage("idle", [busybox], [busybox, "sleep", "900"]);
    await engine.importImage("traefik", await listWithLibraries(programs.traefik), [programs.traefik]);
    const services = await Promise.all(
      Object.entries(BACKENDS).map(async ([name, port], i) => {
        await startReplica(theirs, name, port);
        return serviceOn(ours, [await startReplica(ours, name)], `shop-${name}`, `240.1.${i + 1}.0`);
      }),
    );
    const counts = { refused: 0, translated: 0, requests: 0, refusedByTraefik: 0, ordinary: 0, ordinaryAdmitted: 0 };

    async function compare(request: Request, hosts: readonly HostRule[]): Promise<void> {
      const [answer, ...verdicts] = await Promise.all([
        ask(ours, 80, request),
        ask(theirs, 80, request),
        ask(theirs, 443, request),
      ]);
      // The ingress has one rule for HTTP and HTTPS. One of them must admit the request, and neither may deny it.
      const isAdmitted = verdicts.some(isService) && !verdicts.some((verdict) => /^40[13]$/.test(verdict));
      const story = `${JSON.stringify(request)} got ${answer} from the ingress and ${verdicts.join(", ")} from Traefik; ${JSON.stringify(hosts)}`;
      const isOrdinary = isAdmitted && PATHS.includes(request.path);
      // A path at the edge of a prefix, such as /api-docs, may go to the neighbouring service.
      const isMisrouted = request.path.endsWith("/x") && isOrdinary && !verdicts.includes(answer);
      if (isService(answer) && (!isAdmitted || isMisrouted)) throw new Error(story);
      counts.requests++;
      counts.refusedByTraefik += Number(!isAdmitted);
      counts.ordinary += Number(isOrdinary);
      counts.ordinaryAdmitted += Number(isOrdinary && isService(answer));
    }

    const { seedsRun } = await withSeeds("traefik-labels", {
      seeds: PROJECTS,
      async run({ seed, rng, trace }) {
        const [{ files, markers }, cwd] = [generateProject(rng), work.join(`project-${seed}`)];
        trace.add({ type: "project", files });
        for (const [name, text] of Object.entries(files)) {
          await mkdir(dirname(join(cwd, name)), { recursive: true });
          await writeFile(join(cwd, name), text);
        }
        const rules = await translate(cwd);
        counts[rules === undefined ? "refused" : "translated"]++;
        if (rules === undefined) return;
        const compose = async (...words: string[]) => {
          const env = { DOCKER_HOST: engine.url, HOME: work.path };
          const { code, stdout, stderr } = await runProcess(programs.compose, words, { cwd, env, timeoutMs: 120_000 });
          if (code !== 0) throw new Error(`docker compose ${words.join(" ")}: ${stderr}`);
          return stdout;
        };
        await compose("up", "--detach", "--pull=never");
        const marker = { host: `project-${seed}.test`, prefix: "", service: "shop-web" };
        const ingress = { hosts: [...rules, marker], listeners: [], trusted: [], isReady: true };
        await ours.proxy.apply({ ...EMPTY, services, ingress }, KEYS);
        await expect.poll(() => send(ours.connect(80), { headers: { host: marker.host } }), POLL).toBe("web");
        const listLoaded = () => send(theirs.connect(8080), { path: "/api/http/middlewares" });
        try {
          for (const name of markers) await expect.poll(listLoaded, POLL).toContain(name);
          for (const request of listRequests(rng)) await compare(request, rules);
        } catch (error) {
          for (const text of (await compose("logs", "traefik")).split("\n")) trace.add({ type: "log", text });
          throw error;
        }
        await compose("down", "--timeout=0");
      },
    });
    process.stdout.write(`${JSON.stringify(counts)}\n`);
    // A single seed, as for debugging, says nothing about shares.
    if (seedsRun < PROJECTS) return;
    expect(counts.translated / seedsRun).toBeGreaterThan(0.35);
    expect(counts.refusedByTraefik / counts.requests).toBeGreaterThan(0.2);
    expect(counts.ordinaryAdmitted / counts.ordinary).toBeGreaterThan(0.85);
  },
);
