import { runProcess, startProcess } from "@keelson/testkit";
import { expect, it } from "vitest";
import { LoadProbe } from "../harness/load-probe.ts";
import { blockWith } from "../harness/manual.ts";
import { Timeline } from "../harness/timeline.ts";
import { ROOT } from "../harness/tools.ts";

it("the application of npm start answers through the commands of the README", async () => {
  await using parts = new AsyncDisposableStack();
  const options = { cwd: ROOT, env: { ...process.env, KEELSON_CLUSTER: `demo-${process.pid}` }, timeoutMs: 300_000 };
  const cluster = parts.use(startProcess(process.execPath, ["scripts/start.ts"], options));
  parts.defer(async () => {
    cluster.kill("SIGINT");
    await cluster.waitForExit(120_000);
  });
  const [, url = ""] = await cluster.waitForLine(/three replicas answers at (\S+)\/$/, 300_000);
  const probe = await LoadProbe.onHost(parts, new Timeline());
  const results: string[] = [];
  const [failures, answers]: [unknown[], object] = [[], {}];
  for (const line of blockWith("examples/web", "../README").trim().split("\n")) {
    // A power cut may lose a POST that is under way. Nothing else may.
    const seen = await probe.during({ urls: [url], rate: 20, isStatic: line.includes(" kill ") }, async () => {
      const { code, stdout, stderr } = await runProcess("sh", ["-c", line], options);
      results.push(`${code}: ${stdout}${stderr}`);
    });
    failures.push(...seen.failures);
    Object.assign(answers, seen.answers);
  }
  expect(results).toEqual(
    [/^0: /, /^0: .*3 of 3 ready/s, /^1: .*VERSION is not set.*revision 2 serves/s, /^0: /].map((pattern) =>
      expect.stringMatching(pattern),
    ),
  );
  expect(failures).toEqual([]);
  expect(Object.keys(answers)).toEqual(expect.arrayContaining([1, 2, 3].map((n) => `version 2 from demo@${n}`)));
});
