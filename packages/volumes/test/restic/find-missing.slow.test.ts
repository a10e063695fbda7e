// The check of the off-site copies, with the restic of Debian 12 and 13.
import { dirname } from "node:path";
import { scaled, upstreamPackage, whyNoStorageServers } from "@keelson/testkit";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ResticLab } from "./lab.ts";
import { LogShipper, startCountedS3 } from "./shipper.ts";

const packages = {
  "0.14": await upstreamPackage("restic", "bookworm"),
  "0.18": await upstreamPackage("restic", "trixie"),
};
const reason = (await whyNoStorageServers()) ?? Object.values(packages).find((one) => !one.ok)?.reason;
if (reason !== undefined) process.stdout.write(`skipped: the check of the off-site copies: ${reason}\n`);

describe.skipIf(reason !== undefined).each(["0.14", "0.18"] as const)("restic %s", (version) => {
  it("finds deleted snapshots and repositories with a few requests", { timeout: scaled(300_000) }, async () => {
    const restic = packages[version];
    if (restic.ok) vi.stubEnv("PATH", `${dirname(restic.binary("restic"))}:${process.env["PATH"]}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    await using stack = new AsyncDisposableStack();
    const lab = stack.use(await ResticLab.start());
    const requests = await startCountedS3(stack, lab);
    const shipper = new LogShipper(lab, "log", "upload");
    await lab.sh("mkdir log; touch log/keelson-log");
    const first = (await shipper.ship()).snapshot;
    await lab.sh("echo commit >log/1");
    const second = (await shipper.ship()).snapshot;
    const check = async (repository = "log", location = "s3") => {
      const list = { repository, snapshots: [first, second] };
      return (await lab.run("server", { type: "find-missing", list, location })).missing;
    };

    expect(await check()).toEqual([]);
    requests.length = 0;
    expect(await check()).toEqual([]);
    expect(requests.length).toBeLessThanOrEqual(8);

    await shipper.prune([second]);
    expect(await check()).toEqual([first]);
    expect(await check("deleted")).toEqual([first, second]);

    lab.locations["unmounted"] = { url: lab.dir.join("unmounted"), variables: {} };
    await expect(check("log", "unmounted")).rejects.toThrow("must be mounted on all servers");
  });
});
