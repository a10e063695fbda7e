import { ApiError } from "@keelson/fleet";
import { bootstrap, parseAddresses, proofOfFirst } from "@keelson/trust";
import { adopt } from "../adopt.ts";
import type { Handlers } from "./call.ts";

const HINTS_MAX = 9;

/** The calls of a machine that waits for its cluster. */
export const JOINING: Handlers<"hello" | "bootstrap" | "hint" | "adopt"> = {
  hello({ agent: { machine } }) {
    const { state, problem } = machine;
    return state.role === undefined ? { name: state.name, proof: proofOfFirst(machine), problem } : {};
  },

  async bootstrap({ agent, certificate, logger }, request) {
    if (certificate === undefined) throw new ApiError(401, "show a certificate; it may be self-signed");
    await bootstrap(agent, certificate, request);
    logger.info("change", { by: request.name, call: "bootstrap" });
    return {};
  },

  async hint({ agent }, { servers }) {
    if (agent.machine.state.role !== undefined) return {};
    await agent.dispatch({ type: "hinted", servers: parseAddresses(servers).slice(0, HINTS_MAX) });
    return {};
  },

  async adopt({ agent, layout, etcd, restart }, request) {
    const { state, settings } = agent.machine;
    const machine = { trustDirectory: layout.trust, name: state.name, host: settings.address.host, etcd };
    const { isChanged, ...adoption } = await adopt(machine, request);
    if (isChanged) restart("the machine is adopted");
    return adoption;
  },
};
