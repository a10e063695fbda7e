import { beforeEach, describe, expect, it } from "vitest";
import type { DockerContainer } from "../../src/takeover/inventory.ts";
import { listOriginPaths } from "../../src/takeover/origin.ts";
import { planTakeover, requireContainers } from "../../src/takeover/plan.ts";
import { containerOf, mountOf } from "../../src/takeover/testing.ts";
import { createProject, describeSituation, isLinux, openProject, plan, root, server, write } from "./fixture.ts";

describe.skipIf(!isLinux)("the plan for services that are stopped, inactive or without replicas", () => {
  beforeEach(createProject);

  it("does not start a container that the user has paused", async () => {
    await expect(plan({ isPaused: true }, [])).rejects.toThrow("shop-web-1 is paused");
  });

  it("needs a container to find the data of a service without replicas, and does not start it", async () => {
    const wiki = "wiki: {image: web, scale: 0, volumes: [/srv/wiki:/pages]}";
    await write("compose.yaml", `name: shop\nservices: {web: {image: web}, ${wiki}}\n`);
    const situation = describeSituation({}, []);
    const { site, project, docker, replicas } = situation;
    expect(() => requireContainers(site, project, docker)).toThrow("docker compose create --scale wiki=1 wiki");
    const created = containerOf("wiki", { isRunning: false, startedAt: "0001-01-01T00:00:00Z" });
    const planned = planTakeover({
      ...situation,
      docker: { ...docker, containers: [...docker.containers, created] },
      replicas: replicas.flatMap((replica) => [replica, { ...replica, service: "wiki" }]),
    });
    await expect(planned).resolves.toMatchObject({ copies: [] });
  });

  it("refuses to leave the anonymous volume of a stopped container that no service replaces", async () => {
    const mounts = [mountOf("a".repeat(64), "/pages", { source: `${root}/docker/db` })];
    const containers = [containerOf("web"), containerOf("wiki", { mounts, isRunning: false })];
    const docker = { containers, others: [], volumes: new Map() };
    await expect(plan({}, [], { docker })).rejects.toThrow("shop-wiki-1:/pages would stay with Docker");
    await expect(plan({}, [], { docker, forgetData: ["shop-wiki-1:/pages"] })).resolves.toMatchObject({ copies: [] });
  });

  it.for<[Partial<DockerContainer>, boolean]>([
    [{}, false],
    [{ restart: "on-failure:3" }, false],
    [{ restart: "unless-stopped" }, true],
    [{ exitCode: 143 }, true],
    [{ id: "told-to-stop" }, true],
    [{ startedAt: "0001-01-01T00:00:00Z" }, true],
  ])("tells whether a stopped container with %j is held back: %s", async ([state, isRefused]) => {
    const containers = [containerOf("web"), containerOf("web", { ...state, number: 2, isRunning: false })];
    const planned = plan({}, [], { docker: { containers, others: [], volumes: new Map() } });
    const message = await planned.then(() => "", String);
    expect(message.includes("is stopped, but its service would start")).toBe(isRefused);
  });

  it("uses the data of an inactive profile in place, or refuses to leave it behind", async () => {
    const tool = '{image: tool, profiles: [tools], volumes: ["ca:/ca", "./uploads:/keys", "./site.conf:/conf:ro"]}';
    await write("compose.yaml", `name: shop\nservices: {web: {image: web}, tool: ${tool}}\nvolumes: {ca: {}}`);
    const docker = {
      containers: [containerOf("web")],
      others: [],
      volumes: new Map([["shop_ca", `${root}/docker/db`]]),
    };
    await expect(plan({}, [], { docker })).rejects.toThrow(/^shop_ca would stay with Docker.*$/);
    const forgetData = ["shop_ca"];
    expect((await plan({}, [], { docker, forgetData })).steps).toEqual(["leave shop_ca of tool with Docker"]);
    const { paths } = listOriginPaths(openProject(), docker.containers, false);
    expect(paths).toEqual([{ source: "./uploads", path: `${root}/uploads` }]);
    server.address = "old.example.com";
    await expect(plan({}, [], { docker, forgetData })).rejects.toThrow(/^\S+\/uploads would stay with Docker.*$/);
  });

  it("leaves it to Docker Compose to stop a container with a pre_stop hook", async () => {
    await write("compose.yaml", "name: shop\nservices: {web: {image: web, pre_stop: [{command: save}]}}");
    await expect(plan({}, [])).rejects.toThrow("Run docker compose stop first");
    await expect(plan({ isRunning: false }, [])).resolves.toMatchObject({ copies: [] });
  });

  it("does not cut a stopped project off from the proxy of another one", async () => {
    const situation = describeSituation({ isRunning: false, networks: ["edge"] }, []);
    const others = [containerOf("proxy", { project: "edge", networks: ["edge"] })];
    const shared = planTakeover({ ...situation, docker: { ...situation.docker, others } });
    await expect(shared).rejects.toThrow("shares the network edge");
  });
});
