import { expect } from "vitest";
import { type Credentials, type Row, statusOf, tableOf } from "./mtls-clients.ts";
import type { MtlsSite } from "./mtls-site.ts";
import { waitFor } from "./wait.ts";

/** A request for each port, and its answers to the clients of `allClients`, in their order. */
const PORTS: Readonly<Record<number, readonly [path: string, answers: string]>> = {
  2379: ["/version", "- - - - - - 200 200 200 200 200"],
  2380: ["/version", "- - - - - - - - - - 200"],
  49153: ["/fleet/v1/machines", "- - 401 401 401 401 200 200 200 200 200"],
};

/** Ports of systemd, which take no commands: the clients of DHCP and DHCPv6. */
const UDP_PORTS = [68, 546];

/** Sockets that all users can connect to. D-Bus, the manager and iscsid check the user of each call. */
const OPEN_SOCKETS =
  /^\/run\/(?:dbus\/system_bus_socket|systemd\/(?:journal\/stdout|(?:userdb|netif|resolve)\/[\w.]+|io\.systemd\.\w+))$|^@\w+\/bus\/systemd|^@ISCSIADM_ABSTRACT_NAMESPACE$/;

/** Connects to each socket of the arguments, and prints those that let it in. */
const CONNECT = `for (const path of process.argv.slice(1)) { const socket = net.connect(path.replace(/^@/, "\\0"), () => (console.log(path), socket.destroy())).on("error", () => {}); }`;

/** Runs the rest of a command line as the user `nobody`. */
export const AS_NOBODY = "setpriv --reuid 65534 --regid 65534 --clear-groups";

/** Prints and checks what each listening socket of some servers answers to each client. The kernel names the sockets. */
export async function checkListeners(
  site: MtlsSite,
  servers: readonly string[],
  clients: Record<string, Credentials>,
): Promise<void> {
  const rows: Row[] = [["machine", "socket", ...Object.keys(clients)]];
  const sockets: string[][] = [["machine", "socket", "user nobody"]];
  for (const name of servers) {
    const host = site.hypervisor.addressOf(name);
    for (const port of await portsOf(site, name, "tcp")) {
      const answers: Row[number][] = [];
      for (const client of Object.values(clients)) {
        // On a busy host, emulated machines lose their quorum for a while.
        const ask = () =>
          statusOf({ host, port, path: PORTS[port]?.[0] ?? "/" }, client).then((status) => status !== 503 && status);
        answers.push(await waitFor("an answer", ask, { timeoutMs: site.hypervisor.patienceMs, everyMs: 1_000 }));
      }
      rows.push([name, `tcp ${port}`, ...answers]);
    }
    rows.push(...(await portsOf(site, name, "udp")).map((port) => [name, `udp ${port}`]));
    const paths = [
      ...new Set(
        (await site.on(name, "cat /proc/net/unix"))
          .matchAll(/ 00010000 \w+ 01 +\d+ (\S+)$/gm)
          .map(([, path = ""]) => path),
      ),
    ];
    const open = await site.on(name, `cd /; ${AS_NOBODY} /usr/lib/keelson/node -e '${CONNECT}' ${paths.join(" ")}`);
    sockets.push(...paths.sort().map((path) => [name, path, open.split("\n").includes(path) ? "connects" : "-"]));
  }
  process.stdout.write(`${tableOf(rows)}\n${tableOf(sockets)}`);
  const expected = servers.flatMap((name) =>
    Object.entries(PORTS).map(([port, [, answers]]) => `${name} tcp ${port} ${answers}`),
  );
  const lines = rows.slice(1).map((row) => row.join(" "));
  expect(lines.filter((line) => !UDP_PORTS.some((port) => line.endsWith(` udp ${port}`)))).toEqual(expected);
  expect(sockets.map(([, path]) => path)).toEqual(expect.arrayContaining(["/run/etcd/etcd.sock", "/run/fleet.sock"]));
  expect(sockets.filter(([, path = "", result]) => result === "connects" && !OPEN_SOCKETS.test(path))).toEqual([]);
}

/** Returns the ports on which a machine waits for others. */
export async function portsOf(site: MtlsSite, name: string, protocol: "tcp" | "udp"): Promise<number[]> {
  const text = await site.on(name, `cat /proc/net/${protocol} /proc/net/${protocol}6 2>/dev/null || true`);
  const ports = text.matchAll(/^ *\d+: \w+:(\w{4}) 0+:0000 /gm).map(([, port = ""]) => Number.parseInt(port, 16));
  return [...new Set(ports)].sort((a, b) => a - b);
}
