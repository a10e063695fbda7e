import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect, it } from "vitest";
import { listAdvisories } from "./advisories.ts";

it.each([
  [200, "xml2js, which has a moderate advisory: https://advisories.example/1"],
  [405, "cannot check"],
])("turns the registry's answer %i into a notice", async (status, want) => {
  let asked: unknown;
  await using server = createServer((request, response) => {
    void json(request).then((body) => {
      asked = body;
      response.writeHead(status).end('{"xml2js": [{"severity": "moderate", "url": "https://advisories.example/1"}]}');
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const npmRegistry = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const used = { name: "xml2js", version: "0.4.23" };
  const notices = await listAdvisories([used, used], { npmRegistry, signal: new AbortController().signal });
  expect([asked, notices]).toEqual([{ xml2js: ["0.4.23"] }, [expect.stringContaining(want)]]);
});
