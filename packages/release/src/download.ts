import { followRedirects, HttpClient, type HttpRequest, readBody } from "@keelson/host/http";
import { ReleaseError } from "./errors.ts";

const TIMEOUT_MS = 120_000;
const BYTES_MAX = 256 << 20;

/** Returns the body of a response. @throws {ReleaseError} unless its status is 200 */
export async function download(
  address: string,
  request: Pick<HttpRequest, "method" | "headers" | "body" | "signal">,
): Promise<Buffer> {
  const url = new URL(address);
  using client = new HttpClient({ keepAlive: false, idleMs: TIMEOUT_MS });
  const response = await followRedirects(url, (target) => client.send({ ...request, url: target }));
  if (response.status !== 200) throw new ReleaseError(`${url.origin}${url.pathname} answered ${response.status}`);
  return await readBody(response, BYTES_MAX);
}
