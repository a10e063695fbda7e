import { scaled, startUpstreamEtcd, type UpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Etcd } from "../../src/index.ts";
import { comparable, parseRequest, summary } from "./answers.ts";
import { type CurlResponse, curl } from "./curl.ts";

// Long polls, side by side on Debian's etcd 3.5 and ours.

let theirs: UpstreamEtcd | undefined;
let ours: Etcd;

beforeAll(async () => {
  const found = await upstreamEtcdServer("3.5");
  if (found.ok) theirs = await startUpstreamEtcd({ version: "3.5", members: 1, flags: ["--enable-v2"] });
  else process.stderr.write(`skipped: the comparison with Debian's etcd: ${found.reason}\n`);
  ours = await Etcd.start({ inMemory: true, enableV2: true });
}, scaled(300_000));

afterAll(async () => {
  await ours?.close();
  await theirs?.[Symbol.asyncDispose]();
});

const urls = () => [ours.clientUrls[0] as string, ...(theirs?.endpoints ?? [])];

/** An answer whose headers have come, and the rest when it is there. */
interface Poll {
  readonly index: number;
  readonly done: Promise<CurlResponse>;
}

async function poll(url: string, path: string): Promise<Poll> {
  const response = await fetch(`${url}/v2/keys${path}`, { signal: AbortSignal.timeout(30_000) });
  const headers = Object.fromEntries(response.headers);
  const done = response.text().then((body) => ({ status: response.status, headers, body }));
  return { index: Number(headers["x-etcd-index"]), done };
}

const send = (url: string, requests: readonly string[]) => curl(url, requests.map(parseRequest));

// Each case has the watch, then the writes, of which only the last one matches the watch, then the expected response. A watch that
// ends with `waitIndex=` receives only events after the writes: the key may expire at any time after them.
it.each<[title: string, watch: string, writes: readonly string[], want: string]>([
  ["a change of the watched file", "/w/a?wait=true", ["PUT /w/b", "PUT /w/a value=1"], "200 set /w/a"],
  [
    "a change below a recursively watched directory",
    "/w?wait=true&recursive=true",
    ["PUT /x", "PUT /w/b value=1"],
    "200 set /w/b",
  ],
  [
    "only the directory itself without recursive=true",
    "/w?wait=true",
    ["PUT /w/b value=2", "DELETE /w?recursive=true"],
    "200 delete /w",
  ],
  [
    "no hidden keys below the watched directory",
    "/?wait=true&recursive=true",
    ["PUT /_h value=1", "PUT /h/_h value=1", "PUT /h/i"],
    "200 set /h/i",
  ],
  [
    "keys below a watched hidden directory",
    "/_h2?wait=true&recursive=true",
    ["PUT /_h2/_x value=1", "PUT /_h2/y"],
    "200 set /_h2/y",
  ],
  ["no refused writes", "/h/i?wait=true", ["PUT /h/i?prevExist=false", "DELETE /h/i"], "200 delete /h/i"],
  [
    "a change after writes to other keys",
    "/p/q/r?wait=true",
    ["PUT /p/q/s", "PUT /p/q/r?prevExist=x", "PUT /p/q/r"],
    "200 set /p/q/r",
  ],
  [
    "the deletion of a directory above the watched key",
    "/p/q/r?wait=true",
    ["DELETE /p/q/s", "DELETE /p?recursive=true"],
    "200 delete /p",
  ],
  [
    "no refreshes of a TTL",
    "/f?wait=true",
    ["PUT /f?prevExist=true refresh=true&ttl=1000", "PUT /f?prevExist=true value=2"],
    "200 update /f",
  ],
  [
    "the expiry of the watched key",
    "/t?wait=true&waitIndex=",
    ["PUT /t2 value=1", "PUT /t value=1&ttl=1"],
    "200 expire /t",
  ],
  [
    "the expiry of the directory of the watched key",
    "/u/v?wait=true&waitIndex=",
    ["PUT /u2", "PUT /u dir=true&ttl=3", "PUT /u/v value=1"],
    "200 expire /u",
  ],
])("reports %s", async (_title, watch, writes, want) => {
  const answers = urls().map(async (url) => {
    if (watch.startsWith("/f")) await send(url, ["PUT /f value=1&ttl=1000"]);
    const { index } = await poll(url, "/");
    const since = watch.endsWith("waitIndex=") ? index + writes.length + 1 : "";
    const waiting = await poll(url, watch + since);
    await send(url, writes);
    return waiting.done;
  });
  const [own, upstream = own] = await Promise.all(answers);
  const key = (JSON.parse(own?.body ?? "") as { node: { key: string } }).node.key;
  expect(`${summary(own as CurlResponse)} ${key}`).toBe(want);
  expect(comparable(own as CurlResponse)).toEqual(comparable(upstream as CurlResponse));
});

it("delivers past events at once with the current index, and rejects indexes before the history", async () => {
  const [own, upstream = own] = await Promise.all(
    urls().map(async (url) => {
      const { index } = await poll(url, "/");
      await send(url, ["PUT /past/a value=1", "PUT /past/b value=2", "PUT /past/a value=3", "DELETE /past/b"]);
      const ask = async (path: string) => comparable(await (await poll(url, path)).done);
      const known = [
        await ask(`/past/a?wait=true&waitIndex=${index}`),
        await ask(`/past/a?wait=true&waitIndex=${index + 2}`),
        await ask(`/past?wait=true&recursive=true&waitIndex=${index + 4}`),
        await ask(`/past?wait=true&recursive=true&waitIndex=${index + 4}&quorum=true`),
      ];
      const future = await poll(url, `/past/a?wait=true&waitIndex=${index + 6}`);
      await send(url, ["PUT /past/a value=early", "PUT /past/a value=in-time"]);
      known.push(comparable(await future.done));
      // Side by side: nothing depends on their order, and each waits for a disk.
      const many = Array.from({ length: 111 }, () => "PUT /past/many value=x");
      await Promise.all(Array.from({ length: 9 }, () => send(url, many)));
      return [...known, await ask(`/past?wait=true&waitIndex=${index}`), await ask("/past/many?wait=true&waitIndex=1")];
    }),
  );
  expect(own).toEqual(upstream);
  expect(JSON.stringify(own?.at(-1))).toContain("the requested history has been cleared");
});

it("a stream delivers all events exactly once", async () => {
  const url = ours.clientUrls[0] as string;
  const [first] = await send(url, ["PUT /s/a value=1"]);
  const since = first?.headers["x-etcd-index"];
  const gone = new AbortController();
  const path = `/v2/keys/s?wait=true&stream=true&recursive=true&waitIndex=${since}`;
  const response = await fetch(url + path, { signal: AbortSignal.any([gone.signal, AbortSignal.timeout(30_000)]) });
  await send(url, ["PUT /s/b value=2", "DELETE /s/a", "DELETE /s?recursive=true"]);
  let text = "";
  for await (const chunk of response.body as unknown as AsyncIterable<Uint8Array>) {
    text += new TextDecoder().decode(chunk);
    if (text.split("\n").length > 4) break;
  }
  gone.abort();
  const events = text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { action: string; node: { key: string } });
  expect(events.map((e) => `${e.action} ${e.node.key}`)).toEqual(["set /s/a", "set /s/b", "delete /s/a", "delete /s"]);
});
