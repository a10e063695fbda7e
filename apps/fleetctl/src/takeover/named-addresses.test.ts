import { mkdir, writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { expect, it, vi } from "vitest";
import { Computer, THIS_MACHINE } from "./computer.ts";
import { Findings } from "./findings.ts";
import { checkDockerAddresses, checkOwnAddresses, findOneSided } from "./named-addresses.ts";
import { describeNetworks, KEELSON } from "./sides.ts";
import type { Comparison } from "./situation.ts";
import { containerOf, mountOf, NETWORK } from "./testing.ts";

const isLinux = process.platform === "linux";
if (!isLinux) process.stderr.write("skipping the search of configuration files: it needs GNU find and grep\n");

it.for<[string, string | undefined]>([
  ["TRUSTED_PROXIES=172.18.0.0/16", "172.18.0.0/16"],
  ["DATABASE_URL=postgres://app@172.18.0.1:5432/shop", "172.18.0.1"],
  ["listen 0.0.0.0;\nallow 172.18.0.0/24;", "172.18.0.0/24"],
  ["TRUSTED_PROXIES=172.18.0.0/16,172.16.0.0/16", undefined],
  ["TRUSTED_PROXIES=172.16.0.0/12", undefined],
  ["  # host all all 172.18.0.0/16 trust", undefined],
  ["VERSION=1.172.18.0.1", undefined],
  ["MAIL_HOST=192.168.1.5", undefined],
])("in %j, finds %s", ([text, range]) => {
  expect(findOneSided(text, describeNetworks([NETWORK]), KEELSON)).toBe(range);
});

it.skipIf(!isLinux)("searches configuration files in both directions, but no logs", async () => {
  await using directory = await tempDir("addresses");
  const { path } = directory;
  await mkdir(`${path}/data`);
  await writeFile(`${path}/data/pg_hba.conf`, "host all all 127.0.0.1/32 trust\nhost all all 172.18.0.0/16 md5\n");
  await writeFile(`${path}/access.log`, "172.18.0.1 GET /\n172.16.3.1 GET /\n");
  await writeFile(`${path}/site.conf`, "set_real_ip_from 172.16.0.0/16;\n");
  await writeFile(`${path}/both.conf`, "allow 172.18.0.0/16;\nallow 172.16.0.0/16;\n");
  const listProblems = async (check: typeof checkOwnAddresses, forgetData: string[] = []) => {
    const containers = [containerOf("db", { attachments: [NETWORK], mounts: [mountOf(path, "/db")] })];
    const replicas = [{ service: "db", index: 1, mounts: [{ target: "/db", kind: "data", path }] }];
    const comparison = { site: { docker: THIS_MACHINE }, docker: { containers }, replicas, forgetData };
    const findings = new Findings();
    await check(comparison as unknown as Comparison, findings);
    return findings.problems;
  };
  expect((await listProblems(checkDockerAddresses)).toSorted()).toEqual([
    expect.stringContaining("pg_hba.conf names 172.18.0.0/16, but"),
    expect.stringContaining("site.conf names 172.16.0.0/16, which would then also mean"),
  ]);
  expect((await listProblems(checkOwnAddresses)).toSorted()).toEqual([
    expect.stringContaining("pg_hba.conf names 172.18.0.0/16, which would then also mean"),
    expect.stringContaining("site.conf names 172.16.0.0/16, but"),
  ]);
  expect(await listProblems(checkDockerAddresses, ["db:addresses"])).toEqual([]);
});

it("refuses a setting that names the server which the project leaves", async () => {
  const old = new Computer("old.example", { wrap: () => ["false"], rsyncFlags: [], nowMs: Date.now });
  vi.spyOn(old, "run").mockResolvedValue("203.0.113.12\n10.8.0.1\n");
  using _ = vi.spyOn(THIS_MACHINE, "run").mockResolvedValue("203.0.113.11\n10.8.0.1\n");
  const process = { Env: ["DB_URL=postgres://203.0.113.12:5432/shop", "VPN=10.8.0.1", "MAIL=203.0.113.120"] };
  const comparison = {
    site: { docker: old },
    docker: { containers: [containerOf("web", { process })] },
    replicas: [{ service: "web", index: 1, mounts: [] }],
    forgetData: [],
  };
  const findings = new Findings();
  await checkDockerAddresses(comparison as unknown as Comparison, findings);
  expect(findings.problems).toEqual([expect.stringContaining("DB_URL of shop-web-1 names 203.0.113.12")]);
});
