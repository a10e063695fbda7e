import { loadProject } from "@keelson/compose";
import { parseQuadletFile } from "@keelson/quadlet/internal";
import { assert } from "@keelson/types";
import { type DeployHost, readComposeSpecs, readDefinitions } from "./index.ts";
import { ServiceSpec } from "./spec.ts";

/** Returns the specification of a `web.container` that has other Quadlet files beside it. */
export function createSpec(text: string, others: Readonly<Record<string, string>> = {}): ServiceSpec {
  const siblings = Object.entries(others).map(([path, other]) => parseQuadletFile({ path, text: other }));
  return new ServiceSpec({ ...parseQuadletFile({ path: "web.container", text }), format: "container", siblings });
}

export const listResult = (spec: ServiceSpec): string[] => spec.result.map(({ name, value }) => `${name}=${value}`);

/** Reads the first of some files in memory, as a deploy does. Returns its first service and all warnings. */
export async function defineService(files: Readonly<Record<string, string>>) {
  const inputs = Object.entries(files).map(([path, text]) => ({ path, text }));
  const unify = (path: string) => path.replaceAll("\\", "/");
  const read = (path: string) => inputs.find((input) => unify(input.path) === unify(path))?.text;
  const warnings: string[] = [];
  const host: DeployHost = {
    readFile: async (path) => read(path),
    quadletFiles: async () => inputs,
    warn: (message) => void warnings.push(message),
    signal: new AbortController().signal,
  };
  const stat = (path: string) => (read(path) === undefined ? undefined : { size: 0, isDirectory: false });
  const paths = Object.keys(files).slice(0, 1);
  const project = paths[0]?.endsWith(".yaml")
    ? loadProject({ stat, readText: (path) => read(path) ?? "", env: {} }, { paths, name: "shop" })
    : undefined;
  const composeSpecs = project && (await readComposeSpecs(project, async () => []));
  const options = { composeSpecs, existing: [], image: undefined, isResolving: false };
  const { definitions } = await readDefinitions(host, project === undefined ? paths : [], options);
  assert(definitions[0] !== undefined, "the file defines a service");
  return { ...definitions[0], warnings };
}
