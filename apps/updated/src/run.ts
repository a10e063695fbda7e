import { writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ServiceNotifier } from "@keelson/linux/notify";
import { setProcessName } from "@keelson/linux/process-name";
import { createLogger, holdProcess, SystemClock, SystemRandom, terminationSignal } from "@keelson/log";
import { AgentApi, AgentMetrics, StatusFile, UpdateConfigError, Updater, VERSION } from "@keelson/update";
import { DRAIN_SETTINGS } from "@keelson/update/drain";
import type { Config } from "./config.ts";
import { setTrialDeadline } from "./trial-deadline.ts";
import { makeDeps, TRIAL_MARK } from "./wiring.ts";

/** Runs until SIGTERM or SIGINT, or until a broken invariant ends it. Resolves with the exit code. */
export async function runUpdated(config: Config, env: Record<string, string | undefined>): Promise<number> {
  const logger = createLogger({
    component: "updated",
    level: config.logLevel,
    journaldPriority: env["JOURNAL_STREAM"] !== undefined,
  });
  for (const warning of config.warnings) logger.warn(warning);
  const systemd = ServiceNotifier.take(env);
  setProcessName("updated");
  using _hold = holdProcess();
  const ended = terminationSignal();
  const clock = new SystemClock();
  const nowS = () => Math.floor(clock.wallMs() / 1_000);
  await using deps = await makeDeps(config, { clock, random: new SystemRandom(), logger }).catch((cause: unknown) => {
    // It only creates objects from the settings.
    throw new UpdateConfigError("updated cannot start with these settings", {}, { cause });
  });
  await setTrialDeadline(TRIAL_MARK, config.policy.gateDeadlineMs).catch((error: unknown) => {
    logger.warn("deadline of the trial not set: the machine may reboot before the health checks have ended", { error });
  });
  await using updater = await Updater.start(deps, config.policy);
  const metrics = new AgentMetrics(
    {
      strategy: config.strategy,
      isEnabled: config.policy.isEnabled,
      rolloutWariness: config.identity.rolloutWariness,
    },
    nowS(),
  );
  updater.onStep((agent, before) => {
    if (agent.phase.state !== before) metrics.noteChange(nowS());
  });
  const facts = {
    agent: { version: VERSION, strategy: config.strategy, enabled: config.policy.isEnabled },
    server: { url: config.baseUrl, stream: config.identity.stream, group: config.identity.group },
  };
  await using api = new AgentApi(updater, facts, metrics, logger);
  await api.listen(config.paths.socket);
  // osctl reboot and osctl shutdown drain by the same settings.
  const settingsFile = join(dirname(config.paths.socket), basename(DRAIN_SETTINGS));
  await writeFile(settingsFile, JSON.stringify(config.drain));
  using statusFile = new StatusFile(config.paths.status, logger);
  updater.onStep(() => statusFile.write(api.status()));
  statusFile.write(api.status());
  const { version, commit } = updater.agent.boot.booted;
  logger.info("updated ready", { version: VERSION, os: version, commit, strategy: config.strategy });
  const problem = await systemd.ready(`updated runs on ${version}`);
  if (problem !== undefined) logger.warn("failed to notify systemd for readiness", { error: problem });
  const signal = await ended;
  logger.info("updated stops", { signal, state: updater.agent.phase.state });
  await systemd.stopping();
  return 0;
}
