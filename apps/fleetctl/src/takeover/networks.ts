// Checks that each container reaches the same containers and hosts after a takeover.
import type { Findings } from "./findings.ts";
import type { DockerContainer } from "./inventory.ts";
import { listNeighbours, listSuccessions, mayRun, type Succession } from "./matching.ts";
import type { NewReplica } from "./replicas.ts";
import type { Situation } from "./situation.ts";

type Member = Succession<NewReplica>;

export function checkNetworks(situation: Situation, findings: Findings): void {
  const { docker, replicas } = situation;
  const moving = listSuccessions(replicas, docker.containers);
  // The user may have stopped the project only for the takeover.
  const active = docker.containers.filter((one) => one.isRunning || moving.some(({ container }) => container === one));
  for (const { container, network, other } of listNeighbours(active, docker.others))
    findings.refuse(
      `${container.name} shares the network ${network} with ${other.name}, which would stay with Docker and could no longer reach it. Stop that container, or accept this with: docker network disconnect ${network} ${container.name}`,
    );
  checkPeers(situation, findings);
  for (const { container } of moving)
    for (const { name, driver } of container.attachments.filter((network) => network.driver !== "bridge"))
      findings.refuse(
        `${container.name} has an address in the ${driver} network ${name}, which Keelson cannot keep. Publish its ports instead, or accept this with: docker network disconnect ${name} ${container.name}`,
      );
  // The others use the network of the host or of another container, or Docker's bridge without names.
  const members = moving.filter(({ container }) => container.networks.length > 0);
  for (const [i, member] of members.entries()) {
    checkInternal(member, members, findings);
    for (const other of members.slice(i + 1)) checkPair(member, other, findings);
  }
}

/** On Docker's default bridge, containers find each other through links. Others borrow a container's network. */
function checkPeers({ docker, forgetData }: Situation, findings: Findings): void {
  const needs = ({ peers = [] }: DockerContainer, { id, name }: DockerContainer) =>
    peers.includes(id) || peers.includes(name);
  for (const other of docker.others.filter(mayRun)) {
    const consent = `${other.name}:links`;
    const own = docker.containers.find((one) => needs(one, other) || needs(other, one));
    if (own !== undefined && !forgetData.includes(consent))
      findings.refuse(
        `${own.name} is linked to ${other.name}, which would stay with Docker and lose that connection. Add it to this project, or connect the two through a published port. If they do not need each other, add --forget-data ${consent}`,
      );
  }
}

/** A file that calls a network `external` does not say how somebody has created it. */
function checkInternal({ container, replica }: Member, all: readonly Member[], findings: Findings): void {
  const [network] = container.attachments;
  if (network === undefined || !container.attachments.every(({ isInternal }) => isInternal)) return;
  const declared = all.flatMap((member) => member.replica.networks);
  const isInternal = ({ name }: { name: string }) => declared.some((one) => one.name === name && one.isInternal);
  if (replica.networks.every(isInternal)) return;
  findings.refuse(
    `${container.name} cannot reach other hosts, because Docker's network ${network.name} is internal, but the file does not say so. In the file, give that network "name: ${network.name}" and "internal: true" instead of "external: true"`,
  );
}

function checkPair(a: Member, b: Member, findings: Findings): void {
  const listOurs = ({ replica }: Member) => replica.networks.map(({ name }) => name);
  const willMeet = listOurs(a).some((name) => listOurs(b).includes(name));
  const shared = a.container.attachments.filter(({ name }) => b.container.networks.includes(name));
  const meets = shared.some(({ isIsolating }) => isIsolating !== true);
  if (meets === willMeet) return;
  const pair = `${a.container.name} and ${b.container.name}`;
  if (meets)
    findings.refuse(
      `${pair} share Docker's network ${shared[0]?.name}, but no network in the file. Add one to the file, or use docker network disconnect`,
    );
  else
    findings.refuse(
      `Docker keeps ${pair} apart, but they share a network in the file. Give them separate networks there, or connect them under Docker`,
    );
}
