import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { CALLS } from "@keelson/admin-client/calls";
import { run } from "@keelson/host/command";
import { readKernelFile } from "@keelson/host/proc";
import { asRoot } from "@keelson/host/stream-command";
import { FILES } from "@keelson/trust";
import { type ProcSocket, parseRoutes, parseSockets, unitOfCgroup } from "../core/proc.ts";
import { ETCD_SOCKET } from "../layout.ts";
import type { Handlers } from "./call.ts";

/** The calls about a machine's network. */
export const NETWORK: Handlers<"network" | "plain"> = {
  async network() {
    const ownerOf = await owners();
    const devices = Object.entries(networkInterfaces());
    const listeners = (["tcp", "udp"] as const).flatMap((protocol) =>
      socketsOf(protocol)
        .filter(({ isListening }) => isListening)
        .map(({ host, port, inode }) => ({ protocol, host, port, program: ownerOf(inode) })),
    );
    return {
      addresses: devices.flatMap(([device, all = []]) =>
        all.map(({ cidr, address }) => ({ device, address: cidr ?? address })),
      ),
      routes: parseRoutes(readKernelFile("/proc/net/route")),
      listeners,
    };
  },

  async plain({ plaintext }) {
    const ofEtcd = CALLS.plain.response.parse(
      JSON.parse(readKernelFile(join(dirname(ETCD_SOCKET), FILES.plainClients)) || "[]"),
    );
    const clients = [...ofEtcd, ...plaintext.clients()];
    const ownerOf = clients.some(({ open }) => open.length > 0) ? await owners() : () => "";
    const sockets = socketsOf("tcp");
    return clients.map((client) => {
      const own = sockets.filter(({ host, port }) => host === client.host && client.open.includes(port));
      return { ...client, programs: [...new Set(own.map(({ inode }) => ownerOf(inode)))].filter(Boolean) };
    });
  },
};

function socketsOf(protocol: "tcp" | "udp"): ProcSocket[] {
  return [protocol, `${protocol}6`].flatMap((name) => parseSockets(readKernelFile(`/proc/net/${name}`)));
}

/** Returns a function that names the unit, or else the program, that has a socket. Only root outside of the sandbox sees the descriptors of others. */
async function owners(): Promise<(inode: string) => string> {
  const script = "find /proc/[0-9]*/fd -lname 'socket:*' -printf '%l %h\\n' 2>/dev/null";
  const { stdout } = await run(asRoot("list the sockets of processes", ["sh", "-c", script]), {
    check: false,
    maxOutputBytes: 16 << 20,
  });
  const directories = new Map(
    [...stdout.matchAll(/^socket:\[(\d+)\] (\/proc\/\d+)/gm)].map(([, inode, directory]) => [inode, directory]),
  );
  return (inode) => {
    const directory = directories.get(inode);
    return directory === undefined
      ? ""
      : unitOfCgroup(readKernelFile(`${directory}/cgroup`)) || readKernelFile(`${directory}/comm`).trim();
  };
}
