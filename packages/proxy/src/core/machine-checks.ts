// Finds machines that are dead, cut off or hung, without the help of fleetd.
//
// Each machine is checked twice: its kernel must accept a connection, and its proxy must answer a request. Earlier releases answer it with an error, which is enough.
//
// - A machine that fails one of the checks is *suspect*. It gets no new traffic if a better machine has a replica, and its connections stay open.
//   A false alarm, as packet loss or a busy CPU can cause, therefore costs no request.
// - A machine that keeps failing both checks is *lost*. Its connections are closed, so that their clients can reconnect.
//
// A handshake for every replica would be too expensive, and `track` cannot follow a slot to another machine. So lua/machines.lua applies the results by
// setting the weights of servers, while fleetd sets their addresses and states.
import { memoize } from "@keelson/types";
import type { Backend } from "./backends.ts";
import { DOMAIN, type Endpoint, type ProxiedService, type Table } from "./table.ts";

/** The file that passes the {@link MachineSlots} to the next fleetd. */
export const MACHINE_SLOTS_FILE = "checked-machines";

/** For each server of the checking backends, `ADDRESS PORT`, or an empty string if it is unused. */
export type MachineSlots = readonly string[];

/** The route of the request that checks a proxy. No service can have this name. */
const CHECK_ROUTE = "_-h0";
/** The rule with which the frontend for other proxies answers that request. */
export const ANSWER_CHECK = `http-request return status 204 if { var(sess.route) -m str ${CHECK_ROUTE} }`;

/** Slots are added in batches, because that needs a reload. */
const SLOT_BATCH = 16;

const listPeers = memoize(({ slots }: ProxiedService): string[] =>
  slots
    .flatMap(({ peer, local, fallback }) => ((local ?? fallback?.local) ? [] : (peer ?? fallback?.peer ?? [])))
    .map(({ address, port }) => `${address} ${port}`),
);

/** Gives each other machine of a table a slot. A machine keeps its previous slot, and with it the results of its checks. */
export function assignMachineSlots({ services }: Table, previous: MachineSlots = []): MachineSlots {
  const wanted = new Set(services.flatMap((service) => listPeers(service)));
  const added = [...wanted.difference(new Set(previous))];
  const needed = previous.filter((slot) => slot !== "").length + added.length;
  const length = SLOT_BATCH * Math.ceil(Math.max(1, previous.length, needed) / SLOT_BATCH);
  // A slot is not reused in the same update, since its machine would seem healthy while it still has traffic.
  const fill = (old = "") => (old === "" ? (added.shift() ?? "") : wanted.has(old) ? old : "");
  const slots = Array.from({ length }, (_, i) => fill(previous[i]));
  return slots.every((slot, i) => slot === previous[i]) ? previous : slots;
}

function parseSlot(slot: string): Endpoint | undefined {
  const [address = "", port] = slot.split(" ");
  return port === undefined ? undefined : { address, port: Number(port) };
}

/**
 * Returns a section that starts all checks at the same moment, if there are few machines. HAProxy also wakes up for the checks of unused slots, which
 * costs little only if they coincide. In a large cluster, the handshakes must be spread instead.
 */
export const formatCheckTiming = (slots: MachineSlots): string =>
  slots.length <= SLOT_BATCH ? "global\n  max-spread-checks 1\n" : "";

/** Returns the backends that check machines. A silent kernel is found within 4 seconds, since `inter` is also the timeout, and a hung proxy within 6. */
export function listMachineChecks(slots: MachineSlots, directory: string): Backend[] {
  const define = (name: string, settings: readonly string[], options: string): Backend => ({
    name,
    settings,
    servers: slots.map((slot, i) => ({
      name: `m${i}`,
      options: `check ${options} fastinter 10ms rise 1`,
      endpoint: parseSlot(slot),
      off: "maint",
      hasPort: true,
      afterChange: "fleet-refresh",
    })),
  });
  return [
    define("machine-kernels", [], "inter 500ms downinter 250ms fall 7"),
    define(
      "machine-proxies",
      // A check that ended with the handshake would close the connection while the other proxy sends its session tickets. That proxy would log an error,
      // and each check would need a full handshake.
      [
        "option tcp-check",
        "timeout connect 1500ms",
        `tcp-check connect default linger sni 0-0-${CHECK_ROUTE}.${DOMAIN}`,
        'tcp-check send "GET / HTTP/1.0\\r\\n\\r\\n"',
        "tcp-check expect string HTTP/1.",
      ],
      // Handshakes are the largest cost of an idle proxy. One that fails may be overloaded, so it gets no more of them.
      `ssl crt ${directory}/proxy.pem ca-file ${directory}/trusted.pem verify required inter 3s downinter 3s fall 2`,
    ),
  ];
}
