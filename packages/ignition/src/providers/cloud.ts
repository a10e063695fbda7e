import { HttpClient, type HttpResponse } from "@keelson/host/http";
import { readAll } from "@keelson/host/read-all";
import type { Cloud } from "../core/clouds.ts";
import { PassingFault, repeatRequest } from "../repeat.ts";
import { SourceError } from "./found.ts";
import type { Search } from "./search.ts";

const BYTES_MAX = 16 * 1024 * 1024;
const ANSWER_MS = 10_000;

interface MetadataRequest {
  readonly path: string;
  readonly method: "GET" | "PUT";
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Returns the configuration that a cloud has for this machine; undefined if there is none. Repeats requests until the service answers.
 *
 * @param address of the metadata service, such as `http://[fd00::1]`
 */
export async function readCloud(cloud: Cloud, address: string, search: Search): Promise<Uint8Array | undefined> {
  const what = `the metadata service of ${cloud.name}`;
  search.status = `waiting for ${what}`;
  const { signal } = search;
  const log = (message: string) => {
    search.status = message;
  };
  // The service belongs to the host of this machine: no proxy leads to it.
  using client = new HttpClient({ idleMs: ANSWER_MS, env: {} });
  const ask = async (request: MetadataRequest) => {
    const url = new URL(request.path, address);
    const send = async () => await bodyOf(cloud, await client.send({ ...request, url, signal }), url);
    return await repeatRequest(what, send, { signal, log });
  };
  const token = cloud.token && (await ask({ ...cloud.token, method: "PUT" }));
  const own = cloud.token === undefined || token === undefined ? {} : { [cloud.token.header]: token.toString() };
  const body = await ask({ path: cloud.path, method: "GET", headers: { ...cloud.headers, ...own } });
  if (body === undefined && cloud.isRequired === true)
    throw new SourceError(`${cloud.name} has no configuration for this machine`);
  const decoded = cloud.isBase64 === true && body !== undefined ? Buffer.from(body.toString(), "base64") : body;
  return decoded?.length === 0 ? undefined : decoded;
}

/** Returns the body; undefined for status 404. */
async function bodyOf(cloud: Cloud, response: HttpResponse, url: URL): Promise<Buffer | undefined> {
  const { status, body } = response;
  // A slow service is better than none: only a pause ends the attempt, not a low speed.
  const content = await readAll(body, BYTES_MAX).catch((cause: unknown) => {
    throw new PassingFault("the answer broke off", {}, { cause });
  });
  if (status >= 500 || cloud.repeated?.includes(status) === true) throw new PassingFault(`status ${status}`);
  if (status === 404) return undefined;
  if (status !== 200) throw new SourceError(`${cloud.name}: ${url.href} answers ${status}`);
  if (content === undefined) throw new SourceError(`${cloud.name}: the configuration has more than 16 MiB`);
  return content;
}
