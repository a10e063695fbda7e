// Reads and updates random accounts in pgbench's tables, so that the whole database keeps changing. It retries nothing.
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";

process.on("SIGTERM", () => process.exit());
// @boundaries-ignore The image of this application has the package.
const { Pool } = createRequire(import.meta.url)("pg");
const password = readFileSync("/run/secrets/db-password", "utf8");
const pool = new Pool({ host: "db", user: "postgres", database: "shop", password, max: 8 }).on("error", () => {});

async function answer(request) {
  await request.toArray();
  const account = randomInt(1, Number(process.env.ACCOUNTS));
  if (request.method === "POST")
    await pool.query("UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = $1", [account]);
  else await pool.query("SELECT abalance FROM pgbench_accounts WHERE aid = $1", [account]);
  return request.method === "POST" ? "stored" : "read";
}

createServer((request, response) => {
  answer(request).then(
    (text) => response.end(text),
    (error) => response.writeHead(500).end(error.message),
  );
}).listen(8080);
