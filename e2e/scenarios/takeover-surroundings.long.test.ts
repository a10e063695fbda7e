// Docker is the judge of a takeover's surroundings. Generated projects must show the same files, ports and clients
// after each step of their life with Keelson as they did under Docker, or be refused before anything changes.
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { generateServers } from "../takeovers/generate.ts";
import type { Server } from "../takeovers/model.ts";
import { Site } from "../takeovers/site.ts";
import { Trial } from "../takeovers/trial.ts";
import type { Verdict } from "../takeovers/verdict.ts";

const reason = whyNoServers();
if (reason !== undefined) process.stdout.write(`skipped: the surroundings of a takeover: ${reason}\n`);

const SEED = process.env["SEED"] ?? "1";
const COUNT = Number(process.env["KEELSON_PROJECTS"] ?? 40);
/** The names of the only projects that run, such as `p3,p17`. */
const ONLY = process.env["KEELSON_ONLY_PROJECTS"]?.split(",");

function keepChosenProjects(server: Server): Server {
  return { ...server, projects: server.projects.filter(({ name }) => ONLY === undefined || ONLY.includes(name)) };
}

const SERVERS = generateServers(SEED, COUNT)
  .map(keepChosenProjects)
  .filter(({ projects }) => projects.length > 0);

describe.skipIf(reason !== undefined)(`the projects of seed ${SEED}`, { timeout: scaled(2_400_000) }, () => {
  const parts = new AsyncDisposableStack();
  const verdicts: Verdict[] = [];
  let site: Site;

  beforeAll(async () => {
    site = parts.use(await Site.create());
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());

  describe.for(SERVERS)("on $name", (server) => {
    keepEvidenceOfFailures(`takeover-surroundings/${server.name.replace(" ", "-")}`, () => site.servers);

    it("stay the same, or are refused before anything changes", async () => {
      const { name, projects: _projects, ...features } = server;
      process.stdout.write(`${name}: ${JSON.stringify(features)}\n`);
      const own = await new Trial(site, server).run();
      verdicts.push(...own);
      for (const verdict of own) process.stdout.write(`${verdict.format()}\n\n`);
      const different = own.filter(({ result }) => result === "different");
      expect(different.map(({ project }) => project.name)).toEqual([]);
    });
  });

  it("are mostly accepted", () => {
    const { same = [], refused = [], different = [] } = Object.groupBy(verdicts, ({ result }) => result);
    const counts = `${same.length} the same, ${refused.length} refused, ${different.length} different`;
    process.stdout.write(`SEED=${SEED}: ${verdicts.length} projects, ${counts}\n`);
    expect(verdicts).not.toEqual([]);
    expect(refused.length).toBeLessThanOrEqual(COUNT / 5);
  });
});
