// The web application of docs/guides/deploy.md. It is careless: SIGTERM ends it at once. Each POST is a row in PostgreSQL.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { setTimeout } from "node:timers/promises";

const { RELEASE, DATABASE_HOST, API_KEY } = process.env;
if (RELEASE === "exits") throw new Error("this release is broken");
process.on("SIGTERM", () => process.exit());

// @boundaries-ignore The image of this application has the package.
const { Pool } = createRequire(import.meta.url)("pg");
const password = readFileSync("/run/secrets/db-password", "utf8");
const pool = new Pool({ host: DATABASE_HOST, user: "postgres", database: "shop", password, max: 2 }).on(
  "error",
  () => {},
);
await pool.query("SELECT pg_advisory_xact_lock(1); CREATE TABLE IF NOT EXISTS posts (id text)");
const self = `${RELEASE} ${readFileSync("/etc/shop.conf", "utf8").trim()} ${createHash("sha256").update(API_KEY).digest("hex").slice(0, 8)}`;

async function answer(request) {
  await request.toArray();
  if (request.url === "/up" && RELEASE === "unready") throw new Error("not ready");
  if (request.url === "/client") return request.headers["x-forwarded-for"];
  if (request.url === "/posts")
    return JSON.stringify(
      (await pool.query("SELECT count(*)::int AS all, count(DISTINCT id)::int AS distinct FROM posts")).rows[0],
    );
  // So that every stop meets a request.
  if (request.url.endsWith("slow")) await setTimeout(300);
  if (request.method === "POST") await pool.query("INSERT INTO posts VALUES ($1)", [request.url]);
  return self;
}

createServer((request, response) => {
  answer(request).then(
    (text) => response.end(text),
    (error) => response.writeHead(500).end(error.message),
  );
}).listen(8080);
