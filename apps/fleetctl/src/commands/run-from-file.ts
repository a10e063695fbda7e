import { randomBytes } from "node:crypto";
import { nameOf, type ProjectOptions } from "@keelson/compose";
import { readComposeSpecs, readDefinitions, selectServices } from "@keelson/deploy";
import { proposeOneOff, serviceName } from "@keelson/services/definition";
import { assert, formatErrorChain } from "@keelson/types";
import { checkDevices, mountDevices } from "../deploy/devices.ts";
import { checkDirectories } from "../deploy/directories.ts";
import { checkDockerVolumes } from "../deploy/docker-volumes.ts";
import { follow } from "../deploy/follow.ts";
import { readOrigin } from "../deploy/origin.ts";
import { uploadFiles } from "../deploy/uploads.ts";
import type { Context } from "../io.ts";
import { createHost, openProject } from "./deploy.ts";
import { createPusher } from "./images.ts";
import { drawTicket, followCommand, type RunFlags } from "./one-off.ts";

/** Runs `fleetctl run --file`. Like `docker compose run`, it starts the missing dependencies of a service, but not the service itself. */
export async function runFromFile(
  context: Context,
  [target = "", ...command]: readonly string[],
  { mayStartEmpty, ...options }: ProjectOptions & { readonly mayStartEmpty: boolean },
  flags: RunFlags,
): Promise<number> {
  const { io, client, services } = context;
  // Standard output belongs to the command.
  const aside = { ...context, io: { ...io, out: (text: string) => io.err(text.trimEnd()) } };
  const host = createHost(io);
  const project = openProject(context, { ...options, targets: [target], skipsDockerTools: true });
  const ticket = await drawTicket(context, flags);
  const existing = await services.services();
  const origin = await readOrigin(context, project, existing);
  const specs = await readComposeSpecs(project, () => client.machines(), existing, await client.features(), origin);
  const { definitions, needed, uploads } = await readDefinitions(host, [], {
    composeSpecs: selectServices(specs, [target], existing, { isOneOff: true }),
    existing,
    image: undefined,
    isResolving: true,
    pusher: createPusher(aside, false),
  });
  if (!mayStartEmpty) await checkDockerVolumes(context, definitions, existing, project);
  // The command gets the directories and the machine that its service has, or would get.
  const checked = await checkDirectories(context, definitions, existing);
  const source = checked.find(({ name }) => [serviceName(project.name, nameOf(target)), nameOf(target)].includes(name));
  assert(source !== undefined, "the selected services include the named one");
  const { after, afterStart, dependsOn, places, home } = source;
  const job = {
    ...proposeOneOff(source, command, randomBytes(3).toString("hex"), ticket?.key),
    after,
    afterStart,
    dependsOn,
    places,
    home,
  };
  const request = { services: [...checked.filter((one) => one !== source), job] };
  if (needed.length > 0) await services.deploy({ ...request, isDryRun: true });
  await checkDevices(aside, needed);
  await mountDevices(aside, needed);
  await using _ = await uploadFiles(aside, uploads, request.services, existing);
  const started = await services.deploy(request);
  // If a dependency fails, the job fails too, and is then removed.
  const changes = started.changes.filter(({ name }) => name !== job.name);
  // A dependency may become ready only after the command has run, so its progress is shown only until then.
  const shown = new AbortController();
  const err = (line: string) => (shown.signal.aborted ? undefined : io.err(line.trimEnd()));
  const quiet = { ...io, out: err, err, signal: AbortSignal.any([io.signal, shown.signal]) };
  const progress = follow({ ...context, io: quiet }, { changes, warnings: started.warnings }, flags).catch(
    (error: unknown) => err(`WARNING: ${formatErrorChain(error)}`),
  );
  try {
    return await followCommand(context, job.name, { ...flags, ticket, onStart: () => shown.abort() });
  } finally {
    // The failure of a dependency explains that of the job.
    await progress;
  }
}
