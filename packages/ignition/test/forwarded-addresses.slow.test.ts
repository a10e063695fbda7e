// The kernel's routes in a network namespace, with a metadata service on its loopback.
import { run } from "@keelson/host/command";
import { expect, it } from "vitest";

const SCRIPT = `
const { routeForwardedAddresses } = await import("${import.meta.dirname}/../src/providers/forwarded-addresses.ts");
const answers = JSON.parse(process.argv[1]);
const server = http.createServer((_, response) => response.end(JSON.stringify([answers.shift()]))).listen(80, "127.0.0.1");
while (answers.length > 0) await routeForwardedAddresses({ root: "/", addresses: { gcp: "http://127.0.0.1" }, log() {} });
server.close();`;

const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stdout.write("skipped: forwarded addresses: a network namespace needs root\n");

it.skipIf(!isRoot)("adds the addresses of load balancers, and removes those that are gone", async () => {
  const answers = [
    { forwardedIps: ["192.0.2.1", "192.0.2.2"] },
    { forwardedIps: ["192.0.2.2"], targetInstanceIps: ["198.51.100.0/30"], ipAliases: ["203.0.113.0/24"] },
  ];
  const node = [process.execPath, "--input-type=module", "-e", SCRIPT, JSON.stringify(answers)];
  const script = 'ip link set lo up; "$@"; ip route show table local proto 66';
  const { stdout } = await run(["unshare", "--net", "sh", "-ec", script, "sh", ...node], { timeoutMs: 120_000 });
  expect(stdout.match(/^local \S+/gm)).toEqual(["local 192.0.2.2", "local 198.51.100.0/30"]);
});
