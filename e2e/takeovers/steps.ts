// What the user does with each project, in order.
import { readBlocks } from "../harness/manual.ts";
import type { Intent } from "./comparison.ts";
import { ADDRESSES, type Project } from "./model.ts";
import { formatCheckout } from "./project-scripts.ts";
import type { Site } from "./site.ts";

export interface Step extends Intent {
  readonly name: string;
  /** Changes the whole server, before any command. */
  readonly prepare?: (site: Site) => Promise<unknown>;
  /** Returns the script for one project, which starts in its directory. */
  readonly command?: (project: Project) => string;
  /** Whether the command may refuse a project, provided that it changes nothing. */
  readonly mayRefuse?: boolean;
  /** Whether the server boots without Docker, which ends the projects that were refused. */
  readonly removesDocker?: boolean;
}

/** Returns the block of the guide that has exactly this line. */
function findInGuide(line: string): string {
  const block = readBlocks("guides/from-docker").find((one) => one.split("\n").includes(line));
  if (block === undefined) throw new Error(`the guide has no block with the line: ${line}`);
  return block;
}

export const STEPS: readonly Step[] = [
  {
    // This step also shows that the observations themselves can be repeated.
    name: "the creation of the cluster",
    engine: "Docker",
    release: 1,
    prepare: (site) => site.run(`osctl cluster init --address ${ADDRESSES.serverPrivate} >join.token`),
  },
  {
    name: "the takeover",
    engine: "Keelson",
    release: 1,
    command: () => findInGuide("fleetctl deploy --from-docker ."),
    mayRefuse: true,
  },
  {
    name: "a deploy from a fresh clone",
    engine: "Keelson",
    release: 2,
    command: (project) => `${formatCheckout(project, `/root/clones/${project.name}`, 2)}\nfleetctl deploy .`,
  },
  { name: "a rollback", engine: "Keelson", release: 1, command: ({ name }) => `fleetctl rollback ${name}` },
  {
    name: "a reboot without Docker",
    engine: "Keelson",
    release: 1,
    prepare: (site) => site.rebootWithoutDocker(),
    removesDocker: true,
  },
  {
    name: "the way back",
    engine: "Docker",
    release: 1,
    prepare: (site) => site.bringDockerBack(),
    command: () => findInGuide("fleetctl destroy --to-docker . && docker compose up -d"),
  },
];
