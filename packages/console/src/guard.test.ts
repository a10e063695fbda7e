import type { IncomingMessage } from "node:http";
import { expect, it } from "vitest";
import { checkHost, checkOrigin, checkToken } from "./guard.ts";

const request = (headers: Record<string, string | undefined>, localAddress = "127.0.0.1") =>
  ({ headers: { host: "127.0.0.1:8080", ...headers }, socket: { localAddress } }) as unknown as IncomingMessage;

it.each([
  ["127.0.0.1:8080", "127.0.0.1"],
  ["localhost:9000", "127.0.0.1"],
  ["[::1]:8080", "::1"],
  ["[::1]:9000", "127.0.0.1"],
  ["10.0.0.5:8080", "::ffff:10.0.0.5"],
  ["fleet.example:8080", "10.0.0.5"],
])("accepts the host %s on %s", (host, address) => {
  expect(checkHost(request({ host }, address), "fleet.example")).toBeUndefined();
});

it.each([
  ["evil.example:8080", "127.0.0.1"],
  ["127.0.0.1.evil.example", "127.0.0.1"],
  ["10.0.0.6:8080", "10.0.0.5"],
  ["a b", "127.0.0.1"],
  ["", "127.0.0.1"],
])("refuses the host %j on %s", (host, address) => {
  expect(checkHost(request({ host }, address), "fleet.example")?.status).toBe(403);
});

it.each([{}, { origin: "http://127.0.0.1:8080", "sec-fetch-site": "same-origin" }, { "sec-fetch-site": "none" }])(
  "accepts a request of the page or of a program: %j",
  (headers) => {
    expect(checkOrigin(request(headers))).toBeUndefined();
  },
);

it.each([
  { origin: "http://127.0.0.1:8081" },
  { origin: "https://127.0.0.1:8080" },
  { origin: "null" },
  { "sec-fetch-site": "cross-site" },
  { "sec-fetch-site": "same-site" },
])("refuses a request of another page: %j", (headers) => {
  expect(checkOrigin(request(headers))?.status).toBe(403);
});

it("wants the token in a header or in the query, if there is one", () => {
  const none = new URLSearchParams();
  expect(checkToken(request({}), none)).toBeUndefined();
  expect(checkToken(request({ authorization: "Bearer secret" }), none, "secret")).toBeUndefined();
  expect(checkToken(request({}), new URLSearchParams({ token: "secret" }), "secret")).toBeUndefined();
  for (const given of ["", "secre", "secret2"]) {
    expect(checkToken(request({}), new URLSearchParams({ token: given }), "secret")?.status).toBe(401);
  }
  expect(checkToken(request({}), none, "secret")?.message).toContain("open the URL as it was printed");
});
