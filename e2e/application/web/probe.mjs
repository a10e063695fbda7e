// Sends requests without retries: GET and POST, with and without keep-alive. A POST to its own port replaces its settings, and returns
// the results of the requests that began before. e2e/harness/load-probe.ts has the types.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { json, text } from "node:stream/consumers";

const agents = new Map([http, https].map((client) => [client, new client.Agent({ keepAlive: true })]));
const ready = new Set();
const newRound = (settings) => ({
  settings,
  startMs: performance.now(),
  sent: 0,
  open: new Set(),
  answers: {},
  failures: [],
  slowestMs: 0,
  answeredMs: Date.now(),
  longestGapMs: 0,
});
let round = newRound({ urls: [], rate: 0 });

async function send(url, { method = "GET", isKept = false, timeoutMs = 60_000 }) {
  const client = url.startsWith("https:") ? https : http;
  const { host = "shop.example.com", ca } = round.settings;
  const request = client.request(url, {
    method,
    ca,
    headers: { host },
    agent: isKept && agents.get(client),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const [response] = await once(
    request.on("error", () => {}).end(method === "POST" ? "x".repeat(500) : undefined),
    "response",
  );
  const body = (await text(response)).trim();
  if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${body.slice(0, 60)}`);
  return body;
}

function noteGap(own) {
  own.longestGapMs = Math.max(own.longestGapMs, Date.now() - own.answeredMs);
  own.answeredMs = Date.now();
}

async function one(own, n) {
  const { urls, isBalancer, isStatic } = own.settings;
  const { path = isStatic ? "/" : `/${randomUUID()}${n % 23 === 0 ? "slow" : ""}` } = own.settings;
  const usable = urls.filter((url) => !isBalancer || ready.has(url));
  const [url, method, isKept, atMs] = [
    usable[(n >> 2) % usable.length],
    n % 2 === 1 && !isStatic ? "POST" : "GET",
    n % 4 > 1,
    Date.now(),
  ];
  try {
    const answer = await send(url + path, {
      method,
      isKept,
      timeoutMs: own.settings.timeoutMs,
    });
    own.answers[answer] = (own.answers[answer] ?? 0) + 1;
    if (own === round) noteGap(own);
  } catch (error) {
    own.failures.push({ atMs, tookMs: Date.now() - atMs, method, url, isKept, error: error.message });
  }
  own.slowestMs = Math.max(own.slowestMs, Date.now() - atMs);
}

setInterval(() => {
  const own = round;
  while (own.sent < ((performance.now() - own.startMs) * own.settings.rate) / 1_000) {
    const request = one(own, own.sent++).then(() => own.open.delete(request));
    own.open.add(request);
  }
}, 5);

const check = ({ isBalancer, urls }) =>
  Promise.all(
    (isBalancer ? urls : []).map((url) =>
      send(`${url}/.fleet/ready`, { timeoutMs: 4_000 }).then(
        () => ready.add(url),
        () => ready.delete(url),
      ),
    ),
  );
setInterval(() => void check(round.settings), 1_000);

async function control(request, response) {
  const settings = await json(request);
  await check(settings);
  const last = round;
  noteGap(last);
  round = newRound(settings);
  await Promise.all(last.open);
  response.end(JSON.stringify(last));
}

http
  .createServer((request, response) => void control(request, response))
  .listen(Number(process.argv[2]), process.argv[3]);
