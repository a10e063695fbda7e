import type { ServiceEntity } from "@keelson/services/client";
import { PAGE_BYTES_MAX } from "@keelson/services/definition";
import { CommandError, type Context } from "../io.ts";
import { warnOfLostMachines } from "../lost-machines.ts";
import { resolveNames } from "../resolve.ts";

const DEFAULT_PAGE = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>Down for maintenance</title>
<body style="font-family: system-ui, sans-serif; max-width: 36em; margin: 20vh auto; padding: 0 1em">
<h1>Down for maintenance</h1>
<p>This site will be back soon. Please try again in a few minutes.</p>
`;

export interface MaintenanceFlags {
  readonly page: string | undefined;
  readonly allow: string | undefined;
}

async function readPage({ io }: Context, path: string | undefined): Promise<string> {
  const page = path === undefined ? DEFAULT_PAGE : await io.readFile(path);
  if (!page) throw new CommandError(`${path} does not exist or is empty`);
  if (Buffer.byteLength(page) > PAGE_BYTES_MAX)
    throw new CommandError(
      `${path} has more than ${PAGE_BYTES_MAX} bytes: load its images and styles from another host`,
    );
  return page;
}

/** The endpoints lack a host that a deploy is still removing. */
const hasHost = ({ access, endpoints }: ServiceEntity): boolean =>
  access !== undefined || endpoints.some((one) => /^https?:\/\//.test(one));

/** Runs `fleetctl maintenance on|off`, for services or for all services of a project that have a host. */
export async function setMaintenance(
  context: Context,
  [state, ...names]: readonly string[],
  flags: MaintenanceFlags,
): Promise<number> {
  const { io, services } = context;
  if (state !== "on" && state !== "off") throw new CommandError("the first argument must be on or off");
  const exempt = flags.allow?.match(/[^\s,]+/g) ?? [];
  const maintenance = state === "on" ? { page: await readPage(context, flags.page), exempt } : undefined;
  const targets = await resolveNames(context, names, { kinds: ["project", "service"], isChanging: true });
  const chosen = targets.flatMap((target) => {
    if (target.kind === "service") return target.name;
    const hosted = target.services.filter((one) => hasHost(one) || (state === "off" && one.isInMaintenance));
    if (hosted.length === 0) throw new CommandError(`no service of the project ${target.name} has a host`);
    return hosted.map(({ name }) => name);
  });
  const effect = state === "on" ? "visitors get the maintenance page" : "visitors reach the service";
  const before = await listClosed(context);
  for (const name of new Set(chosen)) {
    await services.call("setMaintenance", { maintenance }, name);
    io.out(`${name}: ${effect}\n`);
  }
  const changed = before.symmetricDifference(await listClosed(context));
  for (const name of changed.difference(new Set(chosen)))
    io.out(`${name}: ${effect} too, because an unfinished deploy moves a host or a path between these services\n`);
  await warnOfLostMachines(context);
  return 0;
}

async function listClosed({ services }: Context): Promise<Set<string>> {
  const { services: all } = await services.call("listServices", {});
  return new Set(all.filter(({ isInMaintenance }) => isInMaintenance).map(({ name }) => name));
}
