// The shell commands that stop Docker's containers and bring them back. These functions are pure.
import { DOCKER, joinWords } from "./computer.ts";
import type { DockerContainer } from "./inventory.ts";

/** What a takeover remembers of a container, so that it can leave it as it was. */
export type Remembered = Pick<
  DockerContainer,
  "id" | "service" | "dependsOn" | "needsHealthy" | "restart" | "isRunning" | "isOneOff" | "startedAt"
> & {
  /** The TCP ports that it had opened. Missing in release 0.6.0. */
  readonly listensOn?: readonly number[];
};

/** Returns the containers in groups that can start together, with dependencies first. */
function groupByDependencies(containers: readonly Remembered[]): Remembered[][] {
  const isFree = ({ dependsOn }: Remembered) => !containers.some(({ service }) => dependsOn.includes(service));
  const [first, rest] = [containers.filter(isFree), containers.filter((one) => !isFree(one))];
  if (first.length > 0) return [first, ...groupByDependencies(rest)];
  // Compose refuses a circle, but containers of different versions of a file can form one.
  return rest.length === 0 ? [] : [rest];
}

const selectRunning = (containers: readonly Remembered[]) => containers.filter(({ isRunning }) => isRunning);

const formatDocker = (words: readonly string[], containers: readonly Remembered[]): string =>
  containers.length === 0 ? ":" : `${DOCKER} ${joinWords([...words, ...containers.map(({ id }) => id)])} >/dev/null`;

/** An application stops before its database, as with `docker compose stop`. */
export function formatStop(containers: readonly Remembered[]): string {
  const groups = groupByDependencies(containers).toReversed();
  return [":", ...groups.map((group) => formatDocker(["stop"], selectRunning(group)))].join(" && ");
}

/** Keeps the containers from starting when Docker or its computer starts. Docker writes that to its disk before it answers. */
export function formatDisable(containers: readonly Remembered[]): string {
  const restarting = containers.filter(({ restart }) => restart !== "no");
  return formatDocker(["update", "--restart=no"], restarting);
}

/** The cluster's proxy may hold a port for a moment after its service has gone. */
const RETRY = 'retry() { for pause in 1 2 4 8; do "$@" 2>/dev/null && return; sleep $pause; done; "$@"; }';

/** Waits up to five minutes until Docker has judged the health of some containers. */
const AWAIT_HEALTH = `await_health() { for second in $(seq 300); do ${DOCKER} inspect --format '{{with .State.Health}}{{.Status}}{{end}}' "$@" | grep -q starting || return 0; sleep 1; done; }`;

/** Starts the running containers of a group. As with `docker compose up`, they first wait for `service_healthy`. */
function listStartSteps(group: readonly Remembered[], all: readonly Remembered[]): string[] {
  const needed = group.flatMap(({ needsHealthy = [] }) => needsHealthy);
  const awaited = selectRunning(all).filter(({ service }) => needed.includes(service));
  const waiting = awaited.length === 0 ? [] : [joinWords(["await_health", ...awaited.map(({ id }) => id)])];
  return [...waiting, `retry ${formatDocker(["start"], selectRunning(group))}`];
}

/** Gives the containers their restart policies back, and starts those that were running. One failure does not stop the rest. */
export function formatRestore(containers: readonly Remembered[]): string {
  const own = containers.filter(({ isOneOff }) => !isOneOff);
  const policies = Map.groupBy(
    own.filter(({ restart }) => restart !== "no"),
    ({ restart }) => restart,
  );
  const steps = [
    ...[...policies].map(([policy, group]) => formatDocker(["update", `--restart=${policy}`], group)),
    // A task that has finished does not run again, but what depends on it still comes after what it depends on.
    ...groupByDependencies(own).flatMap((group) => listStartSteps(group, own)),
  ];
  return [RETRY, AWAIT_HEALTH, "status=0", ...steps.map((step) => `${step} || status=1`), "[ $status = 0 ]"].join("; ");
}
