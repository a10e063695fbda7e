import { appendFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { MtlsCluster } from "@keelson/cluster";
import { run } from "@keelson/host/command";
import { formatErrorChain } from "@keelson/types";
import { commandOf } from "./programs.ts";

const PROFILE = "keelson";
/** Longer than osctl waits for machines. */
const OSCTL_MS = 1_800_000;
/** osctl renews the operator's certificate when it is used, and the host needs that as long as the cluster runs. */
const RENEW_MS = 3_600_000;

/** Options of {@link createMtlsCluster}. */
export interface MtlsOptions {
  /** Directory of the cluster. It gets `site` with the files of the machines, and `home` with the operator's key. */
  readonly directory: string;
  readonly machines: number;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
}

/** Makes a cluster with mTLS by the commands of docs/start/os.md. */
export async function createMtlsCluster(options: MtlsOptions): Promise<MtlsCluster & Disposable> {
  const { directory, machines, signal, print } = options;
  const [site, home] = [join(directory, "site"), join(directory, "home")];
  const variables = { KEELSON_HOME: home, KEELSON_PROFILE: PROFILE };
  const osctl = (...words: readonly string[]) =>
    run([...commandOf("osctl"), ...words], { env: { ...process.env, ...variables }, timeoutMs: OSCTL_MS, signal });
  // A local cluster shows an update as soon as it is published.
  await osctl("cluster", "create", site, "--name", PROFILE, `--machines=${machines}`, "--maintenance-window=none");
  const index = JSON.parse(await readFile(join(site, "cluster.json"), "utf8")) as {
    readonly machines: readonly { readonly name: string; readonly role: string }[];
  };
  const own = (name: string) => join(home, PROFILE, name);
  const warn = (error: unknown) => print(`the operator's certificate was not renewed: ${formatErrorChain(error)}`);
  const renewal = setInterval(() => void osctl("user", "list").catch(warn), RENEW_MS).unref();
  return {
    variables,
    tls: { caFile: own("ca.crt"), certFile: own("client.crt"), keyFile: own("client.key") },
    workers: index.machines.flatMap(({ name, role }) => (role === "worker" ? [name] : [])),
    async configure(name, files) {
      // The Butane file ends with its list of files.
      await appendFile(join(site, `${name}.bu`), Object.entries(files).map(fileEntry).join(""));
      await osctl("cluster", "render");
      return await readFile(join(site, "secrets", `${name}.ign`), "utf8");
    },
    async start(addresses) {
      print(`the machines wait for their cluster: osctl cluster bootstrap ${addresses.join(" ")}`);
      await osctl("cluster", "bootstrap", ...addresses);
    },
    [Symbol.dispose]: () => clearInterval(renewal),
  };
}

function fileEntry([path, text]: readonly [string, string]): string {
  return `    - path: ${path}\n      contents:\n        inline: |\n${text.replace(/^(?=.)/gm, " ".repeat(10))}`;
}
