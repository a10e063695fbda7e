import { runEtcdctl, scaled, startUpstreamEtcd } from "@keelson/testkit";
import { expect, it } from "vitest";
import { run } from "../src/cli.ts";
import { captureIo } from "./capture-io.ts";
import { upstreamMissing } from "./upstream.ts";

// Debian's etcdctl and ours, each against its own Debian etcd, must print the same for the same command lines.

/** Arguments separated by spaces (`''` is an empty one), and standard input. */
const STEPS: readonly (readonly [line: string, input?: string])[] = [
  ["auth status"],
  ["auth status -w json"],
  ["auth status -w fields"],
  ["auth status x"],
  ["auth enable x"],
  ["auth enable"],
  ["user add root:pw"],
  ["user add a --interactive=false", "pw\n"],
  ["user add b --interactive=false", "two words\n"],
  ["user add c --new-user-password=x:y"],
  ["user add machine --no-password"],
  ["user add machine --no-password=true -w json"],
  ["user add machine2 --no-password -w fields"],
  ["user add machine3 --no-password -w table"],
  ["user add :pw"],
  ["user add"],
  ["user add x y"],
  ["user list"],
  ["user list -w json"],
  ["user list -w fields"],
  ["user list x"],
  ["user passwd c --interactive=false", "new\n"],
  ["user passwd missing --interactive=false", "new\n"],
  ["user passwd"],
  ["role add r"],
  ["role add r"],
  ["role add r2 -w json"],
  ["role add"],
  ["role list"],
  ["role list -w fields"],
  ["role list -w json"],
  ["role list x"],
  ["role grant-permission r read k"],
  ["role grant-permission r ReadWrite k2 k4"],
  ["role grant-permission r write p/ --prefix"],
  ["role grant-permission r write q --from-key -w fields"],
  ["role grant-permission r readwrite '' --prefix"],
  ["role grant-permission r readwrite '' --prefix --from-key"],
  ["role grant-permission r read a --prefix --from-key"],
  ["role grant-permission r read a b --prefix"],
  ["role grant-permission r read a b --from-key"],
  ["role grant-permission r bogus a"],
  ["role grant-permission r read"],
  ["role grant-permission missing read a"],
  ["role get r"],
  ["role get r -w fields"],
  ["role get r -w json"],
  ["role get r -w table"],
  ["role get r -w bogus"],
  ["role get missing"],
  ["role get"],
  ["user grant-role a r"],
  ["user grant-role a missing"],
  ["user grant-role a"],
  ["user get a"],
  ["user get a --detail"],
  ["user get a -w json"],
  ["user get a -w fields"],
  ["user get missing"],
  ["user get"],
  ["role revoke-permission r k"],
  ["role revoke-permission r k"],
  ["role revoke-permission r k2 k4"],
  ["role revoke-permission r q --from-key"],
  ["role revoke-permission r"],
  ["auth enable"],
  ["get p/1"],
  ["--user=a:pw put p/1 v"],
  ["--user=a --password=pw put p/1 v"],
  ["--user=a:bad put p/1 v"],
  ["--user=missing:bad put p/1 v"],
  ["--user=machine:pw put p/1 v"],
  ["--user=a:pw user list"],
  ["--user=a:pw user get a"],
  ["--user=a:pw get zzz"],
  ["--user=root:pw user revoke-role a r"],
  ["--user=root:pw user revoke-role a r"],
  ["--user=root:pw user revoke-role a"],
  ["--user=a:pw put p/1 v"],
  ["--user=root:pw role delete r"],
  ["--user=root:pw role delete r"],
  ["--user=root:pw role delete"],
  ["--user=root:pw user delete a"],
  ["--user=root:pw user delete root"],
  ["--user=root:pw user delete"],
  ["--user=root:pw auth disable"],
  ["--user=root:pw get p/1"],
  ["auth disable"],
];

it.skipIf(upstreamMissing !== undefined)(
  "manages users and roles as Debian's etcdctl 3.5",
  async () => {
    const flags = ["--bcrypt-cost=4", "--unsafe-no-fsync"];
    await using theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags });
    await using ours = await startUpstreamEtcd({ version: "3.5", members: 1, flags });
    for (const [line, input = ""] of STEPS) {
      const args = line.split(" ").map((arg) => (arg === "''" ? "" : arg));
      const captured = captureIo(input);
      const [want, code] = await Promise.all([
        runEtcdctl("3.5", theirs.endpoints, args, { input, timeoutMs: 30_000 }),
        run([`--endpoints=${ours.endpoints.join(",")}`, ...args], captured.io),
      ]);
      const got = { code, ...captured.result() };
      expect(normalise(got), `etcdctl ${line}`).toEqual(normalise(want));
    }
  },
  scaled(120_000),
);

function normalise({ code, stdout, stderr }: { code: number | null; stdout: string; stderr: string }) {
  const hide = (text: string) => text.replace(/\b\d{15,20}\b/g, "ID").replace(/^\{"level":"warn".*\n/gm, "");
  return { code, stdout: hide(stdout), stderr: hide(stderr) };
}

it("prompts twice for a new password, and never prints it", async () => {
  const captured = captureIo("secret\nother\n");
  expect(await run(["user", "add", "a"], captured.io)).toBe(128);
  expect(captured.result()).toEqual({
    stdout: "Password of a: \nType password of a again for confirmation: \n",
    stderr: "Error: given passwords are different\n",
  });
});
