import { leaveOutDockerTools, translateProject } from "@keelson/compose";
import { beforeEach, describe, expect, it } from "vitest";
import { Findings } from "../../src/takeover/findings.ts";
import type { DockerContainer } from "../../src/takeover/inventory.ts";
import { checkProxies, checkProxyFiles, listTranslated } from "../../src/takeover/proxies.ts";
import type { Situation } from "../../src/takeover/situation.ts";
import { containerOf, mountOf } from "../../src/takeover/testing.ts";
import { createProject, describeSituation, isLinux, openProject, root, server, write } from "./fixture.ts";

const SOCKET = "/var/run/docker.sock:/tmp/docker.sock";
const HTTP = { address: "0.0.0.0", port: 80, target: 80, protocol: "tcp" };

/** Returns a takeover of a site behind nginx-proxy. */
async function describeSite(
  volumes: readonly string[],
  proxy: Partial<DockerContainer>,
  others: DockerContainer[] = [],
) {
  const services = {
    proxy: { image: "nginxproxy/nginx-proxy", ports: ["80:80"], volumes: [SOCKET, ...volumes] },
    web: { image: "web", environment: { VIRTUAL_HOST: "shop.example" } },
  };
  await write("compose.yaml", JSON.stringify({ name: "shop", services, volumes: { store: {} } }));
  const project = leaveOutDockerTools(openProject());
  translateProject(project, new Map());
  const containers = [containerOf("web"), containerOf("proxy", { ports: [HTTP], ...proxy })];
  return describeSituation({}, [], { project, docker: { containers, others, volumes: new Map() } });
}

async function listProblems(situation: Situation): Promise<string> {
  const findings = new Findings();
  await checkProxies(situation, findings);
  return findings.problems.join("\n");
}

describe.skipIf(!isLinux)("the plan for a proxy that is left out", () => {
  beforeEach(createProject);

  it("compares its settings like those of a service", async () => {
    const situation = await describeSite([], {});
    expect(listTranslated(situation).map(({ service }) => service)).toEqual(["web", "proxy"]);
    expect(await listProblems(situation)).toBe("");
  });

  it("refuses if its files are missing on this server, even if it can write to them", async () => {
    server.address = "root@old.example";
    await write("old/certs/shop.example.ca.crt", "authority");
    const mounts = [mountOf(`${root}/old/certs`, "/etc/nginx/certs")];
    expect(await listProblems(await describeSite(["./certs:/etc/nginx/certs"], { mounts }))).toContain("differs from");
    expect(await listProblems(await describeSite([], { mounts }))).toContain("but the file does not");
  });

  it("compares its files on the way back, which reads the project with all of its services", async () => {
    await write("old/vhost.d/shop.example", "allow all;");
    const mounts = [mountOf(`${root}/old/vhost.d`, "/etc/nginx/vhost.d")];
    const situation = await describeSite(["./vhost.d:/etc/nginx/vhost.d"], { mounts });
    const findings = new Findings();
    await checkProxyFiles({ ...situation, project: openProject() }, findings);
    expect(findings.problems).toEqual([expect.stringContaining("differs from")]);
  });

  it("finds a CA for client certificates in a volume", async () => {
    const mounts = [mountOf("store", "/etc/nginx/certs", { source: `${root}/docker/db` })];
    const situation = await describeSite(["store:/etc/nginx/certs"], { mounts });
    expect(await listProblems(situation)).toBe("");
    await write("docker/db/shop.example.ca.crt", "authority");
    expect(await listProblems(situation)).toContain("has a CA for client certificates");
  });

  it("refuses restrictions that the translation cannot see, until the user consents", async () => {
    const situation = await describeSite(["store:/etc/nginx/vhost.d"], {});
    expect(await listProblems(situation)).toContain("WITHOUT THE PROXY'S OWN RESTRICTIONS");
    expect(await listProblems({ ...situation, forgetData: ["shop:routes"] })).toBe("");
  });

  it("refuses to end HTTPS", async () => {
    const situation = await describeSite([], { ports: [HTTP, { ...HTTP, port: 443 }] });
    expect(await listProblems(situation)).toContain("the ingress has no certificates");
    expect(await listProblems({ ...situation, hasCertificates: true })).toBe("");
  });

  it("refuses to cut off the sites of other projects", async () => {
    const blog = containerOf("blog", { name: "blog", process: { Env: ["VIRTUAL_HOST=blog.example"] } });
    const situation = await describeSite([], { usesHostNetwork: true }, [blog, containerOf("cache")]);
    expect(await listProblems({ ...situation, hasCertificates: true })).toMatch(/^[^\n]+also serve blog,[^\n]+$/);
  });
});
