// The calls that run a job or a command now.
import type { Parts } from "@keelson/service-records";
import { requireFeature } from "@keelson/service-records/core";
import { ServiceError } from "@keelson/service-records/schemas";
import type { ChangesEntity } from "../api/entities.ts";
import type { CallRequest } from "../api/validation.ts";
import type { Proposal } from "../core/proposal.ts";
import { checkManualRun, chooseOneOffSpec } from "../gate/fit.ts";
import { admit } from "../gate/gate.ts";
import { NextState } from "../gate/next-state.ts";
import { proposeOneOff } from "../jobs/core/one-off.ts";
import { activeRun, withRun } from "../jobs/core/runs.ts";
import { commit, describeResult, readCircumstances } from "./commit.ts";
import { refuseOneOff } from "./core/checks.ts";
import { planDeploy } from "./core/commands/deploy.ts";
import { existing, storedProposal } from "./stored.ts";

/**
 * `POST /services/<name>/commands`: creates a job that runs a command once.
 *
 * @param check refuses the job by throwing, and runs again when the cluster has changed meanwhile
 */
export async function runCommand(
  parts: Parts,
  name: string,
  { command, clientKey }: CallRequest<"runCommand">,
  check?: (job: Proposal) => Promise<void>,
): Promise<ChangesEntity> {
  requireFeature(parts.view, clientKey === undefined ? "oneOffCommands" : "attachedCommands");
  const id = parts.random.u64().toString(16).padStart(6, "0").slice(-6);
  const plan = await commit(parts, async () => {
    const source = await storedProposal(parts, name, chooseOneOffSpec(parts.view, existing(parts, name)));
    const job = proposeOneOff(source, command, id, clientKey);
    await check?.(job);
    const at = await readCircumstances(parts, [job.name]);
    return planDeploy(parts.view, [job], { ...at, skipsBackup: true });
  });
  return await describeResult(parts, plan);
}

/** `POST /services/<name>/runs`: has a job run now. */
export async function startRun(parts: Parts, name: string): Promise<{ number: number }> {
  const { view, writer, clock } = parts;
  return await writer.attempt(() => {
    const job = existing(parts, name);
    if (!job.wanted.runtime.isJob)
      throw new ServiceError(
        `${name} is not a job (a service with Type=oneshot). To run a command with its image and settings, use fleetctl run ${name} -- COMMAND`,
      );
    if (job.isOneOff === true) throw refuseOneOff(job);
    if (activeRun(job) !== undefined)
      throw new ServiceError(`${name} is already running (see: fleetctl journal -f ${name})`);
    if (job.phase === "deploying" || job.phase === "destroying")
      throw new ServiceError(`${name} is ${job.phase} (see: fleetctl status ${name})`);
    checkManualRun(view, job);
    const next = new NextState(view, "command");
    next.put(withRun(job, { cause: "manual", createdMs: clock.wallMs() }));
    return { ...admit(next), then: { number: activeRun(next.get(name))?.number ?? 0 } };
  });
}
