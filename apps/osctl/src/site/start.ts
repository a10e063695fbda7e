import { X509Certificate } from "node:crypto";
import { createReadStream, existsSync } from "node:fs";
import { access, readFile, rm } from "node:fs/promises";
import { Desk, greet, Profile, signAdmin } from "@keelson/desk";
import {
  type Address,
  firstProof,
  formatAddress,
  hashOf,
  identityOf,
  isSignedBy,
  parseAddresses,
} from "@keelson/trust";
import { patiently, say, until, untilReady } from "../desk/common.ts";
import { copyOutput, prefixed } from "../desk/exec.ts";
import { TOKEN_MS } from "../desk/people.ts";
import type { Io } from "../io.ts";
import { hostOf, type SiteMachine } from "./butane.ts";
import { authorityKeyFile } from "./create.ts";
import { Site } from "./site.ts";

/** `osctl cluster start`: gives the first machine the authority, and lets the others join. Each step is skipped if it has been done. */
export async function startCluster(
  given: readonly string[],
  flags: { readonly site?: string; readonly snapshot?: string },
  io: Io,
): Promise<void> {
  const profile = await Profile.open(process.env);
  const site = await Site.open(profile, flags.site);
  const desk = new Desk(profile, io.signal);
  if (flags.snapshot !== undefined) await access(flags.snapshot);
  const places = parseAddresses(
    (given.length > 0 ? given : site.machines.map(({ name, address }) => hostOf(address ?? name))).join(","),
  );
  const [first = { name: "" }] = site.machines;
  const secret = (await site.tokenOf(first.name))?.secret ?? "";
  await foundCluster(io, desk, places, ({ key, proof }) => proof === firstProof(secret, key));
  // The records of a snapshot have machines that are gone, so names do not tell who has joined.
  if (flags.snapshot !== undefined) await restore(io, desk, first.name, flags.snapshot);
  for (const machine of site.machines) await admit(io, desk, site, machine, places);
  io.out(
    `The cluster ${profile.known.name} runs, with ${site.machines.map(({ name }) => name).join(", ")}. osctl status shows them.\n`,
  );
}

/** Sends the authority with its key to the machine that proves to be the first one, unless that has been done. */
export async function foundCluster(
  io: Io,
  desk: Desk,
  places: readonly Address[],
  isFirst: (machine: { key: string; proof?: string | undefined }) => boolean,
): Promise<void> {
  const { profile } = desk;
  if (!existsSync(authorityKeyFile(profile))) return;
  const key = await readFile(authorityKeyFile(profile), "utf8");
  const certificate = profile.known.authorities[0]?.certificate ?? "";
  const name = identityOf(new X509Certificate(profile.certificate))?.name ?? "";
  // The one of osctl cluster create may have expired.
  await profile.update({}, signAdmin({ certificate, key }, profile.key, name));
  await until(io, async () => {
    const answers = await Promise.all(places.map((place) => greet(profile, place, io.signal).catch(() => undefined)));
    const found = answers.find(
      (one) => one !== undefined && (isSignedBy(one.chain, profile.known.authorities) || isFirst(one)),
    );
    const impostor = answers.find((one) => one?.proof !== undefined);
    if (found === undefined && impostor !== undefined) {
      throw new Error(
        `${formatAddress(impostor.server)} does not prove to be the first machine: it has booted with another file, or somebody is in between. Nothing was sent`,
      );
    }
    if (found === undefined) return `the first machine does not answer at ${places.map(formatAddress).join(", ")}`;
    if (found.name !== undefined) await found.line.call("found", { certificate, key, name, nowMs: Date.now() });
    await profile.update({ servers: [found.server] });
    say(io, `${found.name ?? formatAddress(found.server)} has the authority`);
    return undefined;
  });
  await until(io, async () => {
    const info = await desk.cluster().catch(() => undefined);
    return info?.machines.some(({ address }) => address !== undefined) === true
      ? undefined
      : "the first machine starts etcd";
  });
  await rm(authorityKeyFile(profile));
}

async function restore(io: Io, desk: Desk, name: string, snapshot: string): Promise<void> {
  await untilReady(io, desk, name);
  const line = desk.voter();
  const { startId } = await line.call("status", {});
  await copyOutput(line.stream("restore", {}, createReadStream(snapshot)), prefixed(io, name));
  await until(io, async () => {
    const status = await line.call("status", {});
    return status.startId === startId ? `${name}: fleetd is stopping` : status.problem && `${name}: ${status.problem}`;
  });
  say(io, `${name} has the data of ${snapshot}`);
}

async function admit(
  io: Io,
  desk: Desk,
  site: Site,
  { name, role }: SiteMachine,
  places: readonly Address[],
): Promise<void> {
  const token = await site.tokenOf(name);
  const isWaiting = async () => {
    const answers = await Promise.all(
      places.map((place) => greet(desk.profile, place, io.signal).catch(() => undefined)),
    );
    return answers.find((one) => one?.name === name);
  };
  await until(io, async () => {
    const known = (await desk.cluster()).machines.find((one) => one.name === name);
    if (
      known !== undefined &&
      (await desk
        .to(known)
        .call("hello", {})
        .then(Boolean, () => false))
    )
      return undefined;
    const waiting = await isWaiting();
    if (waiting === undefined)
      return `${name} does not answer${known === undefined ? "" : ", or has not reported its address yet"}`;
    if (token === undefined)
      throw new Error(
        `the token of ${name} is not in ${site.directory}: osctl cluster replace ${name} makes another one`,
      );
    await patiently(io, () =>
      desk.voter().call("token", { id: token.id, hash: hashOf(token.secret), role, name, forMs: TOKEN_MS }),
    );
    await waiting.line.call("hint", { servers: desk.profile.known.servers.map(formatAddress).join(",") });
    return `${name} asks for its certificate${waiting.problem === undefined ? "" : ` (before: ${waiting.problem})`}`;
  });
  await untilReady(io, desk, name);
  say(io, `${name} is a ${role}`);
}
