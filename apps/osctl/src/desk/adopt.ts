import { basename, resolve } from "node:path";
import { FlagError } from "@keelson/cli";
import { type Adoption, Desk, DeskError, greet, Profile } from "@keelson/desk";
import { DESK_PATH } from "@keelson/desk/calls";
import { HttpClient, readBody } from "@keelson/host/http";
import { type Address, FIRST_TOKEN, formatAddress } from "@keelson/trust";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { type Command, Option } from "commander";
import type { Io } from "../io.ts";
import { type NewClusterFlags, newCluster, withNewClusterFlags } from "../site/create.ts";
import { Site } from "../site/site.ts";
import { foundCluster } from "../site/start.ts";
import { isConfirmed } from "../terminal.ts";
import { command, patiently, printTable, say, until, untilReady } from "./common.ts";
import { untilPhase } from "./door.ts";
import { TOKEN_MS } from "./people.ts";

const ANSWER_BYTES_MAX = 1 << 20;

interface Flags extends NewClusterFlags {
  readonly endpoint: string;
  readonly yes?: boolean;
}

type Adopted = Adoption & { readonly server: Address };

/** Creates `osctl trust adopt`. */
export function adoptCommand(io: Io): Command {
  return withNewClusterFlags(
    command("adopt <directory>", "give the machines of an open cluster certificates, while it serves; it stays open"),
  )
    .addOption(
      new Option("--endpoint <url>", "fleetd of one of the machines, as http://HOST:PORT")
        .env("FLEETCTL_ENDPOINT")
        .makeOptionMandatory(),
    )
    .option("-y, --yes", "do not ask")
    .action((directory: string, flags: Flags) => adopt(io, directory, flags));
}

/** Each step is skipped if it has been done. */
async function adopt(io: Io, directory: string, flags: Flags): Promise<void> {
  const places = await placesOf(flags.endpoint);
  if (!Site.exists(directory)) io.out(`${(await newCluster(directory, flags)).advice}\n`);
  const profile = await Profile.open({ ...process.env, KEELSON_PROFILE: flags.name ?? basename(resolve(directory)) });
  const desk = new Desk(profile, io.signal);
  const machines = await prepare(io, places, profile);
  printTable(io, [
    ["MACHINE", "ADDRESS", "ROLE", "KEY"],
    ...machines.map((one) => [one.name, one.server.host, one.hasMember ? "voter" : "worker", one.key]),
  ]);
  if (flags.yes !== true && !(await isConfirmed(io, "Are these your machines?"))) return;
  const first = machines.find(({ token }) => token.id === FIRST_TOKEN);
  await foundCluster(io, desk, first === undefined ? [] : [first.server], ({ key }) => key === first?.key);
  // One at a time, since each voter restarts its etcd.
  for (const machine of machines.toSorted(
    (a, b) => Number(b === first) - Number(a === first) || Number(b.hasMember) - Number(a.hasMember),
  )) {
    await admit(io, desk, machine);
  }
  await patiently(io, () => desk.voter().call("door", { do: "adopted" }));
  await untilPhase(io, desk, "open");
  io.out(`All machines use certificates. Other clients still need none: osctl trust status lists them, and osctl trust close ends that.
For fleetctl, etcdctl and locksmithctl: unset their endpoints, and export KEELSON_PROFILE=${profile.known.name}\n`);
}

/** Returns where the fleetds of the cluster listen. */
async function placesOf(endpoint: string): Promise<Address[]> {
  const url = URL.parse(endpoint);
  if (url?.protocol !== "http:") throw new FlagError(`--endpoint ${endpoint} is not http://HOST:PORT`);
  const { FleetClient } = await import("@keelson/fleet/client");
  const machines = await new FleetClient({ endpoint }).machines();
  return machines.map(({ primaryIP: host }) => ({ host, port: Number(url.port || 80) }));
}

/** Has each machine make its key and its token. */
async function prepare(io: Io, places: readonly Address[], { known }: Profile): Promise<Adopted[]> {
  const machines: Adopted[] = [];
  for (const server of places) {
    const isFirst = known.servers.length === 0 && !machines.some(({ hasMember }) => hasMember);
    await patiently(io, async () =>
      machines.push({
        server,
        ...(await callAdopt(server, { authority: known.authorities[0]?.id, isFirst }, io.signal)),
      }),
    );
  }
  const missing = machines[0]?.members.filter(
    (member) => !machines.some(({ name, hasMember }) => hasMember && name === member),
  );
  if (missing?.length !== 0) {
    throw new Error(
      `each member of etcd must be on a machine that fleetctl list-machines shows; missing: ${missing?.map((name) => name || "one that has not started").join(", ")}`,
    );
  }
  const twin = machines.find((one, i) => machines.findIndex(({ name }) => name === one.name) !== i);
  if (twin !== undefined) throw new Error(`two machines have the name ${twin.name}`);
  return machines;
}

async function callAdopt(server: Address, request: unknown, signal: AbortSignal): Promise<Adoption> {
  using client = new HttpClient({ env: {}, keepAlive: false });
  const url = new URL(
    `http://${server.host.includes(":") ? `[${server.host}]` : server.host}:${server.port}${DESK_PATH}adopt`,
  );
  const response = await client
    .send({ url, method: "POST", body: JSON.stringify(request), signal })
    .catch((cause: unknown) => {
      throw new DeskError(`fleetd does not answer at ${url.origin}, where FLEET_LISTEN must have it listen`, 503, {
        cause,
      });
    });
  const answer = parseJsonObject((await readBody(response, ANSWER_BYTES_MAX)).toString());
  if (response.status === 200) return answer as unknown as Adoption;
  const reason =
    response.status === 404
      ? "it is not a machine of Keelson OS in this version; update it first"
      : isJsonObject(answer?.["error"]) && answer["error"]["message"];
  throw new DeskError(
    `${server.host}: ${typeof reason === "string" ? reason : `status ${response.status}`}`,
    response.status,
  );
}

async function admit(io: Io, desk: Desk, { name, key, hasMember, token, server }: Adopted): Promise<void> {
  const role = hasMember ? "voter" : "worker";
  await until(io, async () => {
    const known = (await desk.cluster()).machines.find((one) => one.name === name);
    if (known !== undefined && known.key !== key)
      throw new Error(`another key has joined as ${name}: osctl cluster remove ${name}`);
    if (known !== undefined) return undefined;
    await desk.voter().call("token", { ...token, role, name, forMs: TOKEN_MS });
    const { line, problem } = await greet(desk.profile, server, io.signal);
    await line.call("hint", { servers: desk.profile.known.servers.map(formatAddress).join(",") });
    return `${name} asks for its certificate${problem === undefined ? "" : ` (before: ${problem})`}`;
  });
  await untilReady(io, desk, name);
  say(io, `${name} is a ${role}`);
}
