// The web server of the shop. GET /orders answers from the cache, which it fills from the database; POST /orders adds one.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";

// Debian's packages are only found by require.
const load = createRequire(import.meta.url);
// @boundaries-ignore The image of this application has the package.
const { Client } = load("pg");
// @boundaries-ignore The image of this application has the package.
const { createClient } = load("redis");

const password = readFileSync("/run/secrets/db-password", "utf8");
const database = new Client({ host: "db", user: "postgres", database: "shop", password });
const cache = createClient({ url: "redis://cache:6379" });
// There are no retries: both are healthy before this container starts, and systemd restarts it when a connection ends.
await database.connect();
await cache.connect();
await database.query("CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, item text NOT NULL)");

/** Returns the orders, and where they are from. */
async function readOrders() {
  const cached = await cache.get("orders");
  if (cached !== null) return { from: "cache", orders: JSON.parse(cached) };
  const { rows } = await database.query("SELECT item FROM orders ORDER BY id");
  const orders = rows.map((row) => row.item);
  await cache.set("orders", JSON.stringify(orders));
  return { from: "database", orders };
}

async function answer(request) {
  if (request.method === "POST") {
    let item = "";
    for await (const part of request) item += part;
    await database.query("INSERT INTO orders (item) VALUES ($1)", [item]);
    await cache.del("orders");
  }
  return { release: process.env.RELEASE, ...(await readOrders()) };
}

// The first process of a container only ends by signals that it handles.
process.on("SIGTERM", () => process.exit());
createServer((request, response) => {
  answer(request).then(
    (body) => response.end(JSON.stringify(body)),
    (error) => response.writeHead(500).end(String(error)),
  );
}).listen(8080);
