import { ApiError } from "@keelson/fleet";
import { found, parseAddresses, proofOfFirst } from "@keelson/trust";
import { adopt } from "../adopt.ts";
import type { Handlers } from "./call.ts";

const HINTS_MAX = 9;

/** The calls of a machine that waits for its cluster. */
export const JOINING: Handlers<"hello" | "found" | "hint" | "adopt"> = {
  hello({ agent: { machine } }) {
    const { memory, problem } = machine;
    return memory.role === undefined ? { name: memory.name, proof: proofOfFirst(machine), problem } : {};
  },

  async found({ agent, certificate, fields, logger }) {
    if (certificate === undefined) throw new ApiError(401, "show a certificate; it may be self-signed");
    await found(agent, certificate, JSON.stringify(fields.all));
    logger.info("change", { by: fields.text("name"), call: "found" });
    return {};
  },

  async hint({ agent, fields }) {
    if (agent.machine.memory.role !== undefined) return {};
    await agent.dispatch({ type: "hinted", servers: parseAddresses(fields.text("servers")).slice(0, HINTS_MAX) });
    return {};
  },

  async adopt({ agent, layout, etcd, fields, restart }) {
    const { memory, settings } = agent.machine;
    const machine = { trustDirectory: layout.trust, name: memory.name, host: settings.address.host, etcd };
    const { isChanged, ...adoption } = await adopt(machine, fields.all);
    if (isChanged) restart("the machine is adopted");
    return adoption;
  },
};
