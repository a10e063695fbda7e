import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { HttpError, type HttpRequest, type HttpResponse } from "@keelson/host/http";
import { describe, expect, it, vi } from "vitest";
import type { Credentials } from "./auth-entry.ts";
import { endpoint } from "./endpoint.ts";
import { RegistrySession, type RetryPolicy } from "./session.ts";

interface Answer {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | object;
}

/** Sends the manifest request of `docker.io/library/web` to a function, and returns the error and the requests. */
async function ask(
  answer: (request: HttpRequest & { url: URL }) => Answer,
  login?: Credentials,
  retry: RetryPolicy = { retries: 2, delayMs: 0, delayMaxMs: 1_000 },
) {
  const seen: string[] = [];
  const send = async (request: HttpRequest): Promise<HttpResponse> => {
    const url = request.url as URL;
    seen.push(`${url.host} ${request.headers?.["authorization"] ?? "-"}`);
    const { status, headers = {}, body = "" } = answer({ ...request, url });
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const stream = Readable.from([Buffer.from(text)]) as IncomingMessage;
    return { status, headers, body: stream, origin: url.origin, chunks: () => stream };
  };
  const session = new RegistrySession({ send }, { find: () => login }, retry);
  const result = session.request({
    endpoint: endpoint("docker.io/library/web", undefined, false),
    path: "manifests/latest",
  });
  const error = await result.then(
    () => undefined,
    (e: Error & { problem?: string }) => e,
  );
  return { message: error?.message ?? "", problem: error?.problem, seen };
}

const errors = (code: string, message: string) => ({ errors: [{ code, message, detail: null }] });
const BEARER = 'Bearer realm="https://auth.docker.io/token",service="registry.docker.io"';
/** Docker Hub for a repository that does not exist: it issues a token, and refuses it. */
const hub = ({ url, headers }: HttpRequest & { url: URL }): Answer => {
  if (url.host === "auth.docker.io") return { status: 200, body: { token: "t" } };
  const error = headers?.["authorization"] === undefined ? "" : ',error="insufficient_scope"';
  const body = errors("UNAUTHORIZED", "authentication required");
  return { status: 401, headers: { "www-authenticate": BEARER + error }, body };
};

describe("errors of a registry", () => {
  it("reports that a repository does not exist or needs a login, after one token", async () => {
    const { message, problem, seen } = await ask(hub);
    expect(message).toBe(
      "https://registry-1.docker.io: library/web: the repository does not exist or needs a login: authentication required; put one for docker.io into /etc/containers/auth.json",
    );
    expect(problem).toBe("unauthorized");
    expect(seen).toEqual(["registry-1.docker.io -", "auth.docker.io -", "registry-1.docker.io Bearer t"]);
  });

  it("names the login that has no access, or the entry that cannot be used", async () => {
    const login: Credentials = { kind: "basic", username: "web", password: "pw", source: "the login in x.json" };
    expect((await ask(hub, login)).message).toMatch(/or the login in x\.json is wrong or has no access to it/);
    const unusable = await ask(hub, { kind: "unusable", problems: ["x.json is not JSON"] });
    expect(unusable.message).toMatch(/needs a login: authentication required; x\.json is not JSON$/);
    expect(unusable.seen[1]).toBe("auth.docker.io -");
  });

  it("sends a wrong password once", async () => {
    const answer = () => ({ status: 401, headers: { "www-authenticate": 'Basic realm="x"' } });
    const { message, seen } = await ask(answer, { kind: "basic", username: "web", password: "pw", source: "x.json" });
    expect(message).toMatch(/or x\.json is wrong or has no access to it$/);
    expect(seen).toEqual(["registry-1.docker.io -", "registry-1.docker.io Basic d2ViOnB3"]);
  });

  it.each([
    [403, errors("DENIED", "requested access is denied"), "unauthorized", /is forbidden: requested access is denied$/],
    [404, errors("MANIFEST_UNKNOWN", "manifest unknown"), "not-found", /latest is not there: manifest unknown$/],
    [400, "no\n such\u0007 thing", "protocol", /unexpected answer 400: no such thing$/],
    [500, "<html>a page</html>", "server-error", /the registry failed \(500\)$/],
    [404, { errors: [{ code: "NAME_UNKNOWN" }, { message: "second" }] }, "not-found", /: NAME_UNKNOWN; second$/],
    [404, "x".repeat(5_000), "not-found", /: x{400}$/],
  ])("reports the message of a response with status %d", async (status, body, problem, message) => {
    expect(await ask(() => ({ status, body }))).toMatchObject({ problem, message: expect.stringMatching(message) });
  });

  it("reports the message of a token server", async () => {
    const { message } = await ask(({ url }) =>
      url.host === "auth.docker.io"
        ? { status: 401, body: { details: "incorrect username or password" } }
        : { status: 401, headers: { "www-authenticate": BEARER } },
    );
    expect(message).toMatch(/needs a login: incorrect username or password;/);
  });

  it("reports the limit and the time of a rate limit, and does not retry before", async () => {
    const body = errors("TOOMANYREQUESTS", "You have reached your pull rate limit.");
    const window = { "ratelimit-limit": "100;w=21600", "ratelimit-remaining": "0;w=21600" };
    const limited = await ask(() => ({ status: 429, headers: window, body }));
    expect(limited.message).toMatch(/\(the limit is 100 in 6 h\): You have reached your pull rate limit\.$/);
    const timed = await ask(() => ({ status: 429, headers: { "retry-after": "90" }, body }));
    expect(timed.message).toMatch(/You have reached your pull rate limit\.; try again in 90 s$/);
    expect([limited.seen.length, timed.seen.length]).toEqual([1, 1]);
    expect((await ask(() => ({ status: 429, body }))).seen.length).toBe(3);
    const busyTokens = await ask(
      ({ url }): ReturnType<Parameters<typeof ask>[0]> =>
        url.host === "auth.docker.io"
          ? { status: 429, headers: { "retry-after": "90" }, body }
          : { status: 401, headers: { "www-authenticate": BEARER } },
    );
    expect(busyTokens.message).toMatch(/^a token of https:\/\/auth\.docker\.io is refused for now.*try again in 90 s$/);
    expect(busyTokens.seen.length).toBe(2);
  });

  it("waits for the time in the Retry-After header of a 429 response", async () => {
    using wait = vi.spyOn(RegistrySession.prototype, "wait").mockResolvedValue();
    const headers = { "retry-after": "30" };
    await ask(() => ({ status: 429, headers }), undefined, { retries: 2, delayMs: 100 });
    expect(wait.mock.calls.map(([ms]) => ms)).toEqual([30_000, 30_000]);
  });

  it("waits its own growing delay when a registry demands none", async () => {
    using wait = vi.spyOn(RegistrySession.prototype, "wait").mockResolvedValue();
    const headers = { "retry-after": "0" };
    await ask(() => ({ status: 429, headers }), undefined, { retries: 2, delayMs: 100 });
    const delays = wait.mock.calls.map(([ms]) => ms);
    expect(delays).toHaveLength(2);
    expect(Math.min(...delays)).toBeGreaterThan(0);
  });
});

it.each([{ token: "t" }, { token: "", access_token: "t" }, { access_token: "t" }])(
  "uses the token of %j",
  async (body) => {
    const answer = ({ url, headers }: HttpRequest & { url: URL }): Answer =>
      url.host === "auth.docker.io"
        ? { status: 200, body }
        : { status: headers?.["authorization"] === "Bearer t" ? 200 : 401, headers: { "www-authenticate": BEARER } };
    expect(await ask(answer)).toMatchObject({ message: "" });
  },
);

it.each([
  // Harbor behind a proxy that adds TLS.
  ["http://registry-1.docker.io/service/token", "https://registry-1.docker.io/service/token Basic d2ViOnB3"],
  ["http://auth.example/token", "https://auth.example/token Basic d2ViOnB3"],
  ["https://old.example/token", "https://old.example/token Basic d2ViOnB3, https://new.example/token -"],
  [
    "https://moved.example/token",
    "https://moved.example/token Basic d2ViOnB3, https://moved.example/new Basic d2ViOnB3",
  ],
])("gets a token from %s, and sends the login to no other host", async (realm, expected) => {
  const asked: string[] = [];
  const answer = ({ url, headers }: HttpRequest & { url: URL }): Answer => {
    const authorization = headers?.["authorization"] ?? "-";
    if (url.pathname.startsWith("/v2/"))
      return {
        status: authorization === "Bearer t" ? 200 : 401,
        headers: { "www-authenticate": `Bearer realm="${realm}"` },
      };
    asked.push(`${url.origin}${url.pathname} ${authorization}`);
    if (url.host === "old.example") return { status: 307, headers: { location: "https://new.example/token" } };
    if (url.pathname === "/token" && url.host === "moved.example")
      return { status: 302, headers: { location: "/new" } };
    return { status: 200, body: { token: "t" } };
  };
  expect((await ask(answer, { kind: "basic", username: "web", password: "pw" })).message).toBe("");
  expect(asked.join(", ")).toBe(expected);
});

it("sends a registry token to the registry, and no request to the token server", async () => {
  const answer = ({ headers }: HttpRequest): Answer =>
    headers?.["authorization"] === "Bearer r"
      ? { status: 200 }
      : { status: 401, headers: { "www-authenticate": BEARER } };
  const { problem, seen } = await ask(answer, { kind: "registry", token: "r" });
  expect(problem).toBe(undefined);
  expect(seen).toEqual(["registry-1.docker.io -", "registry-1.docker.io Bearer r"]);
});

it("does not retry HTTPS of an insecure registry that never answered it", async () => {
  let requests = 0;
  const send = async (): Promise<HttpResponse> => {
    requests++;
    throw new HttpError("unreachable", "no TLS here");
  };
  const session = new RegistrySession({ send }, { find: () => undefined }, { delayMs: 0 });
  const secure = endpoint("a.example/web", "skip-verify", false);
  const plain = { ...secure, origin: "http://a.example" };
  await expect(session.request({ endpoint: { ...secure, plain }, path: "x" })).rejects.toThrow("no TLS here");
  expect(requests).toBe(1);
  await expect(session.request({ endpoint: plain, path: "x" })).rejects.toThrow("no TLS here");
  expect(requests).toBe(6);
});
