import type { ProjectOptions } from "@keelson/compose";
import { expect, it } from "vitest";
import { formatComposeUp } from "./compose-command.ts";

const paths = ["shop/compose.yaml", "shop/prod.yaml"];

it.for<[ProjectOptions, string]>([
  [{ paths: ["shop"] }, ""],
  [{ paths }, "-f compose.yaml -f prod.yaml "],
  [{ paths: ["shop"], name: "live", profiles: ["wiki"] }, "-p live --profile wiki "],
  [{ paths: ["shop"], envFiles: ["shop/prod.env", "/etc/shop.env"] }, "--env-file prod.env --env-file /etc/shop.env "],
])("repeats the choices %j for Docker Compose", ([options, flags]) => {
  expect(formatComposeUp({ directory: "shop", paths }, options)).toBe(`docker compose ${flags}up -d`);
});
