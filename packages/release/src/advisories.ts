import { formatErrorChain } from "@keelson/types";
import * as z from "zod";
import { download } from "./download.ts";
import { findRegistry, type NodeOptions } from "./node.ts";

const Advisories = z.record(z.string(), z.array(z.object({ severity: z.string(), url: z.string() })));
const NOTICES_MAX = 50;

/** Returns a notice for each security advisory of these npm packages, by the request that `npm audit` makes. A failure is a notice, too. */
export async function listAdvisories(
  packages: readonly { readonly name: string; readonly version: string }[],
  { npmRegistry, signal }: NodeOptions,
): Promise<string[]> {
  if (npmRegistry === "none") return [];
  const versions = [...Map.groupBy(packages, ({ name }) => name)].map(([name, all]) => [
    name,
    [...new Set(all.map(({ version }) => version))],
  ]);
  try {
    const answer = await download(`${await findRegistry(npmRegistry)}/-/npm/v1/security/advisories/bulk`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify(Object.fromEntries(versions)),
      signal,
    });
    return Object.entries(Advisories.parse(JSON.parse(answer.toString())))
      .flatMap(([name, all]) =>
        all.map(
          ({ severity, url }) => `Keelson contains the npm package ${name}, which has a ${severity} advisory: ${url}`,
        ),
      )
      .slice(0, NOTICES_MAX);
  } catch (error) {
    signal.throwIfAborted();
    return [`cannot check Keelson's npm packages for advisories: ${formatErrorChain(error)}`];
  }
}
