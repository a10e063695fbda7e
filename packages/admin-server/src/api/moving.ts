import { setTimeout } from "node:timers/promises";
import { ApiError } from "@keelson/fleet";
import { isForeignAddress } from "@keelson/host/address";
import { formatAddress, identityAtIssue, keyIdOf, parseAddresses, whyForbidden } from "@keelson/trust";
import { START_ID } from "../addresses.ts";
import { peerUrl } from "../layout.ts";
import { readUnit } from "../system.ts";
import type { Handlers } from "./call.ts";
import { memberState } from "./inspect.ts";

const POLL_MS = 50;

/** The calls about the addresses of machines. */
export const MOVING: Handlers<"claim" | "relocate" | "alias"> = {
  claim({ agent: { machine }, addresses, certificate }, { startId, host }) {
    if (certificate === undefined || keyIdOf(certificate.publicKey) !== machine.state.id)
      throw new ApiError(403, "only a machine with the same key may ask");
    const isTaken = startId !== START_ID && machine.original === undefined;
    if (isTaken) addresses.noteClone(host);
    return { isTaken };
  },

  async relocate(call, request) {
    const { agent, certificate, reconciler, services, logger } = call;
    const { state, settings, original } = agent.machine;
    const who = certificate && identityAtIssue(certificate, agent.enforced);
    const why =
      who === undefined ? "the certificate is not of this cluster, or was revoked" : whyForbidden(who, "trust");
    if (why !== undefined) throw new ApiError(403, why);
    if (original !== undefined) throw new ApiError(409, `this is a clone of the machine at ${original.host}`);
    const named = request.servers.map((text) => {
      const [, name, place = ""] = /^([\w.@+-]+)=(.+)$/.exec(text) ?? [];
      const [address] = parseAddresses(place);
      if (name === undefined || address === undefined) throw new ApiError(400, `${text} is not NAME=ADDRESS`);
      return { name, address };
    });
    const servers = named.map(({ address }) => address);
    const isKnown = (one: (typeof servers)[number]) => state.servers.map(formatAddress).includes(formatAddress(one));
    if (!servers.every(isKnown)) {
      logger.info("change", { by: who?.name, call: "relocate", servers: servers.map(formatAddress) });
      // Not awaited: it waits for the disk.
      void agent.dispatch({ type: "relocated", servers });
    }
    // A member that has a leader learns the addresses of its peers from it.
    if (
      named.length > 0 &&
      services.start?.hasVote === true &&
      !/^(?:leader|follower)$/.test((await memberState(call)) ?? "")
    ) {
      await reconciler.exclusively(() =>
        services.setPeers(named.map(({ name, address }) => `${name}=${peerUrl(address.host)}`)),
      );
      reconciler.wake();
    }
    return { address: settings.address, isForeign: await hasForeignSetting(settings.address.host) };
  },

  async alias({ agent, addresses, signal }, { host }) {
    if (agent.machine.state.role !== "server") throw new ApiError(409, "only a server signs its own certificate");
    await addresses.addAlias(agent, host);
    while (agent.machine.state.own?.hosts.includes(host) !== true) await setTimeout(POLL_MS, undefined, { signal });
    // Resolves after the new certificate is published.
    await agent.dispatch({ type: "tick" });
    return {};
  },
};

/** Reports whether fleetd's settings fix an address that the machine does not have. Without that setting, fleetd follows a change. */
async function hasForeignSetting(host: string): Promise<boolean> {
  return isForeignAddress(host) && (await readUnit("fleetd.service")).variables["FLEET_PUBLIC_IP"] === host;
}
