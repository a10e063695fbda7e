// A port can be published on one address of a server, which the other server does not have.
import type { Computer } from "./computer.ts";
import type { Findings } from "./findings.ts";
import { isLoopback } from "./ports.ts";
import type { Comparison } from "./situation.ts";

/**
 * Refuses ports that cannot open on the server to which the project moves.
 * @param addresses on which it publishes ports there
 */
export async function checkAddresses(
  { site, forgetData }: Pick<Comparison, "site" | "forgetData">,
  target: Computer,
  addresses: readonly string[],
  findings: Findings,
): Promise<void> {
  const named = addresses.filter(
    (address) => /^[\d.]+$/.test(address) && address !== "0.0.0.0" && !isLoopback(address),
  );
  if (site.address === undefined || named.length === 0) return;
  const output = await target.run("ip -4 -oneline address");
  for (const address of named)
    if (!output.includes(` inet ${address}/`) && !output.includes(` inet ${address} `) && !forgetData.includes(address))
      findings.refuse(
        `a port would be published on ${address}, which ${target.name} does not have. Write that server's own address in its copy of the file. If the address will move there, add --forget-data ${address}`,
      );
}
