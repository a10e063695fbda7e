import {
  type EtcdVersion,
  runEtcdctl,
  scaled,
  startUpstreamEtcd,
  upstreamEtcdctl,
  upstreamEtcdServer,
} from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { TestCluster, target } from "./support.ts";

// Upstream's own client manages users and roles here and there, and must say the same.

const ROOT = "--user=root:pw";
const USER = "--user=u:pw";

/** Each test runs about 110 processes, which takes minutes on a busy machine. */
const TIMEOUT_MS = 600_000;

/** Arguments, with blanks between them; `''` is an empty one. */
const SCRIPT = [
  "auth status",
  "auth enable",
  "user add root:pw",
  "user add u:pw",
  "user add other --new-user-password=pw",
  "user add u:again",
  "user add machine --no-password",
  "role add r",
  "role add r",
  "role grant-permission r readwrite a",
  "role grant-permission r read b d",
  "role grant-permission r write dir/ --prefix",
  "role grant-permission r read z --from-key",
  "role grant-permission r read d b",
  "role grant-permission missing read a",
  "role get r",
  "role get missing",
  "role list",
  "user grant-role u r",
  "user grant-role u missing",
  "user get u",
  "user get u --detail",
  "user list",
  "put a 1",
  "auth enable",
  "put a 2",
  `${USER} put a 3`,
  `${USER} put a 4 --prev-kv`,
  `${USER} put dir/x 5`,
  `${USER} put dir/x 6 --prev-kv`,
  `${USER} put c 7`,
  `${USER} get b d`,
  `${USER} get b e`,
  `${USER} get z --from-key`,
  `${USER} get '' --prefix`,
  `${USER} del a`,
  `${USER} user get u`,
  `${USER} user list`,
  `${USER} role get r`,
  `${USER} role get root`,
  `${USER} auth disable`,
  "--user=u:wrong get a",
  "--user=machine:pw get a",
  `${ROOT} auth status`,
  `${ROOT} role revoke-permission r a`,
  `${ROOT} role revoke-permission r a`,
  `${ROOT} role revoke-permission r dir/ --prefix`,
  `${USER} put a 8`,
  `${ROOT} user revoke-role root root`,
  `${ROOT} user delete root`,
  `${ROOT} role delete root`,
  `${ROOT} user revoke-role u r`,
  `${ROOT} role delete r`,
  `${ROOT} user delete u`,
  `${USER} get a`,
  `${ROOT} get '' --prefix`,
  `${ROOT} auth disable`,
  "get a",
  "auth status",
];

async function transcript(version: EtcdVersion, endpoints: readonly string[]): Promise<string[]> {
  const out: string[] = [];
  for (const line of SCRIPT) {
    // 3.4 has neither.
    if (version === "3.4" && /auth status|--new-user-password/.test(line)) continue;
    const args = line.split(" ").map((arg) => (arg === "''" ? "" : arg));
    const { code, stdout, stderr } = await runEtcdctl(version, endpoints, args);
    const said = stderr.split("\n").filter((text) => text.startsWith("Error: "));
    out.push(`$ etcdctl ${line}\n[${code}]\n${stdout}${said.join("\n")}`);
  }
  return out;
}

describe.each<EtcdVersion>(["3.4", "3.5"])("etcdctl %s", (version) => {
  it("prints the same for users, roles and permissions as against upstream", { timeout: scaled(TIMEOUT_MS) }, async ({
    skip,
  }) => {
    for (const found of await Promise.all([upstreamEtcdctl(version), upstreamEtcdServer("3.5")])) {
      if (!found.ok) return skip(found.reason);
    }
    await using ours = await TestCluster.start(3, { bcryptCost: 4 });
    await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: ["--bcrypt-cost=4"] });
    const [mine, expected] = await Promise.all([
      transcript(version, ours.endpoints),
      transcript(version, theirs.endpoints.map(target)),
    ]);
    expect(mine).toEqual(expected);
  });
});
