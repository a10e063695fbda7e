import { expect, it } from "vitest";
import { defineService } from "./testing.ts";

it.each([
  ["ports: ['80:80']", "image: valkey/valkey:8", ["shop-store"]],
  ["ports: ['127.0.0.1:80:80']", "image: postgres, ports: ['5432:5432']", ["shop-store"]],
  ["command: chown 999 /data", "image: postgres", []],
  ["ports: ['80:80']", "image: postgres, depends_on: [web]", []],
  ["ports: ['80:80']", "image: postgres, deploy: {mode: replicated-job}", []],
  ["ports: ['80:80']", "image: redis/redisinsight", []],
])("lets a new service with {%s} next to {%s} wait for %j", async (web, store, after) => {
  const file = `services: {web: {image: web, ${web}}, store: {${store}}}`;
  expect(await defineService({ "compose.yaml": file })).toMatchObject({ after, afterStart: after });
});
