// Turns a seed into servers with Compose projects. A project is the same however many others are generated.
import { Prng } from "@keelson/testkit";
import { generateMounts } from "./generate-mounts.ts";
import { generatePorts, listObstaclePorts, PORTS_PER_SERVICE } from "./generate-ports.ts";
import { OBSTACLES, type Obstacle, type Project, type Server, type ServerFeatures, type Service } from "./model.ts";

const PROJECTS_PER_SERVER = 10;
/** Every sixth project has an obstacle, which keeps them below a fifth of any number of projects. */
const OBSTACLE_EVERY = 6;
const FIRST_PORT = 20_000;
const SERVICE_NAMES = ["web", "db", "worker"];
const PARENT_DIRECTORIES = ["/root", "/home/deploy", "/home/deploy/apps", "/srv"];
/** Values of `user`, each with the owner of the files that it creates. `app` is also in the group 44. */
const USERS = [
  { user: undefined, owner: "0:0" },
  { user: undefined, owner: "0:0" },
  { user: "app", owner: "1000:1000" },
  { user: "1234:1234", owner: "1234:1234" },
];
const FIREWALLS = [
  { hasUfw: false, hasDockerUser: false },
  { hasUfw: true, hasDockerUser: false },
  { hasUfw: false, hasDockerUser: true },
  { hasUfw: true, hasDockerUser: true },
];
const SECOND_DISKS = ["none", "directories", "directories", "data-root"] as const;

/** Returns as many servers as `count` projects need. The projects are called p1, p2 and so on. */
export function generateServers(seed: string, count: number): Server[] {
  const random = new Prng(seed);
  const length = Math.ceil(count / PROJECTS_PER_SERVER);
  return Array.from({ length }, (_, index) => {
    const server = generateServer(random, index);
    return { ...server, projects: server.projects.slice(0, count - index * PROJECTS_PER_SERVER) };
  });
}

/** Returns a card from a deck that is shuffled again whenever it is used up, so that a short run has every card. */
function deal<T>(random: Prng, deck: readonly T[], turn: number): T {
  const shuffled = random.fork(Math.floor(turn / deck.length)).shuffle(deck);
  return shuffled[turn % deck.length] as T;
}

function chooseObstacle(random: Prng, projectNumber: number): Obstacle | undefined {
  if (projectNumber % OBSTACLE_EVERY !== 0) return undefined;
  return deal(random.fork("obstacles"), OBSTACLES, projectNumber / OBSTACLE_EVERY - 1);
}

function generateServer(random: Prng, index: number): Server {
  const numbers = Array.from({ length: PROJECTS_PER_SERVER }, (_, slot) => index * PROJECTS_PER_SERVER + slot + 1);
  const needsIpv6 = numbers.some((number) => chooseObstacle(random, number) === "UDP range on IPv6");
  const features: ServerFeatures = {
    ...deal(random.fork("firewalls"), FIREWALLS, index),
    secondDisk: deal(random.fork("disks"), SECOND_DISKS, index),
    hasIpv6: needsIpv6 || deal(random.fork("IPv6"), [true, false], index),
  };
  const projects = numbers.map((number) => generateProject(random, features, number));
  return { ...features, name: `server ${index + 1}`, projects };
}

function generateProject(root: Prng, server: ServerFeatures, number: number): Project {
  const name = `p${number}`;
  const random = root.fork(name);
  const obstacle = chooseObstacle(root, number);
  const serviceCount = obstacle === "service without a container" ? 2 : random.pick([1, 1, 1, 2, 2, 3]);
  const services: Service[] = [];
  for (const [index, service] of SERVICE_NAMES.slice(0, serviceCount).entries()) {
    const { user, owner } = random.pick(USERS);
    const others = services.flatMap(({ mounts }) => mounts);
    const hasSecondDisk = server.secondDisk !== "none";
    const slot = (number % PROJECTS_PER_SERVER) * SERVICE_NAMES.length + index;
    const firstPort = FIRST_PORT + slot * PORTS_PER_SERVICE;
    const obstaclePorts = index === serviceCount - 1 ? listObstaclePorts(obstacle, firstPort) : [];
    services.push({
      name: service,
      user,
      restart: random.pick(["always", "unless-stopped"] as const),
      hasInit: random.chance(0.3),
      mounts: generateMounts(random, { project: name, service, owner, hasSecondDisk, others }),
      ports: [...generatePorts(random, server, firstPort), ...obstaclePorts],
    });
  }
  const directory = `${random.pick(PARENT_DIRECTORIES)}/${name}`;
  return { name, directory, services, obstacle, hasHostJob: random.chance(0.6) };
}
