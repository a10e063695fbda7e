// Runs in the network namespace of a client. Reads a request as JSON, and prints the answer of each port in order.
import { createSocket } from "node:dgram";
import { connect, isIPv6 } from "node:net";
import { json } from "node:stream/consumers";

export interface Probe {
  readonly address: string;
  readonly port: number;
  readonly protocol: "tcp" | "udp";
}

export interface ProbeRequest {
  readonly probes: readonly Probe[];
  readonly timeoutMs: number;
}

/** Returns what a port answers. The text is empty if the port is closed, in whichever way. */
async function ask({ address, port, protocol }: Probe, timeoutMs: number): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const giveUp = () => resolve("");
  const accept = (data: Buffer) => resolve(data.toString());
  setTimeout(giveUp, timeoutMs);
  if (protocol === "tcp") connect(port, address).on("data", accept).on("error", giveUp).on("close", giveUp);
  else {
    const socket = createSocket(isIPv6(address) ? "udp6" : "udp4");
    socket.on("message", accept).on("error", giveUp);
    socket.connect(port, address, () => socket.send("hello"));
  }
  return await promise;
}

const request = (await json(process.stdin)) as ProbeRequest;
const answers = await Promise.all(request.probes.map((probe) => ask(probe, request.timeoutMs)));
process.stdout.write(JSON.stringify(answers), () => process.exit());
