import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { eventually, freePort } from "@keelson/testkit";
import { expect, it } from "vitest";
import { startEtcd } from "./support.ts";

const hasProcNet = existsSync("/proc/net/tcp");
if (!hasProcNet) process.stderr.write("skipped: TCP keep-alive of the gateway: needs /proc/net/tcp (Linux)\n");

/** Returns whether the system probes the other end of the connection between two ports (the fields of proc_net_tcp.txt). */
function isProbed(localPort: number, remotePort: number): boolean {
  const hex = (port: number) => port.toString(16).toUpperCase().padStart(4, "0");
  const rows = readFileSync("/proc/net/tcp", "utf8").split("\n");
  const fields = rows.map((row) => row.trim().split(/\s+/));
  const ends = [`0100007F:${hex(localPort)}`, `0100007F:${hex(remotePort)}`];
  return fields.some((row) => row[1] === ends[0] && row[2] === ends[1] && row[5]?.startsWith("02:") === true);
}

it.skipIf(!hasProcNet)("notices members and clients that are gone without closing their connections", async () => {
  const member = createServer().listen(0, "127.0.0.1");
  await once(member, "listening");
  const [port, { port: memberPort }] = [await freePort(), member.address() as AddressInfo];
  const listen = `--listen-addr=127.0.0.1:${port}`;
  await using gateway = startEtcd(["gateway", "start", listen, `--endpoints=127.0.0.1:${memberPort}`]);
  await gateway.waitForLine(/ready to proxy/, 60_000);
  const accepted = once(member, "connection");
  const client = connect(port, "127.0.0.1");
  const [forwarded] = await accepted;
  const probed = () => [isProbed(port, client.localPort ?? 0), isProbed(forwarded.remotePort, memberPort)];
  await eventually(() => probed().every(Boolean), { what: "both connections are probed" });
  expect(probed()).toEqual([true, true]);
  client.destroy();
  member.close();
});
