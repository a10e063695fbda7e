import { formatCondition, type HealthCondition, isProblem, plainText } from "@keelson/fleet/client";
import type { ServiceEntity } from "@keelson/services/client";
import { ifUnanswered } from "../if-unanswered.ts";
import { CommandError, type Context } from "../io.ts";
import { EXIT_NOT_ACTIVE } from "./inspect.ts";

/** Runs `fleetctl status` without a name. */
export async function showConditions({ io, client, env }: Context, isJson: boolean): Promise<number> {
  const conditions = await client.conditions();
  if (conditions === undefined) throw new CommandError("One unit file must be provided.");
  const lines = conditions.map((one) => `${isProblem(one) ? "Error" : "Warning"}: ${plainText(formatCondition(one))}`);
  const hasProblem = conditions.some(isProblem);
  // A service that is down after a reboot is only a warning at first.
  const isUnwell = conditions.some(({ kind }) => kind === "service" || kind === "machine");
  if (!hasProblem && isUnwell) lines.push("There are warnings, but none of them counts as a problem at the moment.");
  else if (!hasProblem)
    lines.push(`The ${env["KEELSON_CREDENTIAL"] && env["FLEETCTL_PROJECT"] ? "project" : "cluster"} has no problems.`);
  io.out(`${isJson ? JSON.stringify({ conditions }, null, 2) : lines.join("\n")}\n`);
  return hasProblem ? EXIT_NOT_ACTIVE : 0;
}

/** Returns the problems of a service that its replicas do not show, and the problems of the machines that it runs on. */
export async function findHiddenProblems({ client }: Context, service: ServiceEntity): Promise<HealthCondition[]> {
  const conditions = (await client.conditions().catch(ifUnanswered(undefined))) ?? [];
  return conditions.filter(isProblem).filter(({ kind, name, type }) => {
    if (type === "NoQuorum" || type === "PeerUnreachable") return true;
    if (kind === "machine") return service.replicas.some(({ machine }) => machine === name);
    return (
      name === service.name && ["ServiceErrors", "ServiceOverloaded", "CrashLooping", "RepeatedCrashes"].includes(type)
    );
  });
}
