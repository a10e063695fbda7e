import { readFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import type { HttpClientOptions } from "@keelson/host/http";
import { isJsonObject } from "@keelson/types";
import { UpdateConfigError } from "../errors.ts";

/** How to reach an API server. */
export interface KubernetesAccess {
  readonly server: string;
  readonly tls: Pick<HttpClientOptions, "ca" | "cert" | "key" | "serverName">;
  readonly verifyTls: boolean;
  readonly token: string | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

/** Reads the current context of a kubeconfig file, as kubectl does. @throws UpdateConfigError */
export async function readKubeconfig(path: string): Promise<KubernetesAccess> {
  try {
    const { parseDocument } = await import("yaml");
    const document = parseDocument(await readFile(path, "utf8"));
    // The parser's message quotes the line, which may have a key.
    const [error] = document.errors;
    if (error !== undefined) throw new Error(`line ${error.linePos?.[0].line} is not valid YAML`);
    const config: unknown = document.toJS();
    return await accessOf(isJsonObject(config) ? config : {}, dirname(path));
  } catch (cause) {
    throw new UpdateConfigError(`cannot use ${path}`, { path }, { cause });
  }
}

async function accessOf(config: Fields, directory: string): Promise<KubernetesAccess> {
  const current = textOf(config, "current-context");
  if (current === undefined) throw new Error("it has no current-context: set one with kubectl config use-context");
  const context = entryOf(config, "context", current);
  const cluster = entryOf(config, "cluster", textOf(context, "cluster"));
  const user = entryOf(config, "user", textOf(context, "user"));
  if ((user["exec"] ?? user["auth-provider"] ?? undefined) !== undefined) {
    throw new Error("credentials from a program are not supported: use a token or a client certificate");
  }
  const server = textOf(cluster, "server") ?? "";
  if (URL.parse(server)?.protocol !== "https:") throw new Error("its server is not an https address");
  const file = async (fields: Fields, key: string) => {
    const name = textOf(fields, key);
    return name === undefined ? undefined : await readFile(resolve(directory, name), "utf8");
  };
  const pem = async (fields: Fields, key: string) => {
    const data = textOf(fields, `${key}-data`);
    return data === undefined ? await file(fields, key) : Buffer.from(data, "base64").toString();
  };
  return {
    server: server.replace(/\/+$/, ""),
    tls: {
      ca: await pem(cluster, "certificate-authority"),
      cert: await pem(user, "client-certificate"),
      key: await pem(user, "client-key"),
      serverName: textOf(cluster, "tls-server-name"),
    },
    verifyTls: cluster["insecure-skip-tls-verify"] !== true,
    token: ((await file(user, "tokenFile")) ?? textOf(user, "token"))?.trim(),
  };
}

function entryOf(config: Fields, kind: string, name: string | undefined): Fields {
  const list: unknown = config[`${kind}s`];
  const found: unknown = Array.isArray(list)
    ? list.find((one) => isJsonObject(one) && one["name"] === name)
    : undefined;
  if (isJsonObject(found) && isJsonObject(found[kind])) return found[kind];
  throw new Error(`it has no ${kind} ${JSON.stringify(name ?? "")}`);
}

function textOf(fields: Fields, key: string): string | undefined {
  const value = fields[key];
  return typeof value === "string" && value !== "" ? value : undefined;
}
