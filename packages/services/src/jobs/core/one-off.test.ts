import { parseOptions } from "@keelson/unit";
import { expect, it } from "vitest";
import { isOnlyPin } from "../../data/core/pins.ts";
import { propose } from "../../testing/test-cluster.ts";
import { proposeOneOff } from "./one-off.ts";

const PREPARE = "/usr/lib/rkt/rt-prepare %N web:1 --user=1";

it.for(["", " -- serve"])("runs the command literally, without ports and checks, in place of %j", (own) => {
  const options = parseOptions(
    `[Service]\nExecStartPre=${PREPARE} --port=80-tcp:80 --health-cmd=check${own}\n[X-Fleet]\nConflicts=web@*\nMachineID=m1\n`,
  );
  const job = proposeOneOff(
    { ...propose({ declared: [] }), options, container: undefined },
    ["echo", "5%", "$HOME"],
    "abc",
  );
  expect(job).toMatchObject({ name: "web-run-abc", runtime: { isJob: true, ports: [] } });
  expect(job.options.slice(0, 2).map(({ value }) => value.replaceAll('"', ""))).toEqual([
    `${PREPARE} --health-cmd=none -- echo 5%% $$HOME`,
    "m1",
  ]);
});

it.for(["", " -- serve $$PORT"])("keeps the service's own command %j if it gets none", (own) => {
  const options = parseOptions(`[Service]\nExecStartPre=${PREPARE} --port=80-tcp:80${own}\n`);
  const job = proposeOneOff({ ...propose({ declared: [] }), options, container: undefined }, [], "abc");
  expect(job.options[0]?.value).toBe(`${PREPARE} --health-cmd=none${own}`);
});

it.for([
  ["is not a container", propose()],
  ["has AtMostOnce=", propose({ declared: [], fenceMs: 15_000 })],
] as const)("refuses a service that %s", ([reason, source]) => {
  expect(() => proposeOneOff(source, ["true"], "abc")).toThrow(new RegExp(`${reason}.*fleetctl exec`));
});

it.each([
  ["/var/lib/rkt/volumes/new", true],
  ["/var/lib/rkt/volumes/data", false],
  ["/var/lib/rkt/volumes/.units/web-run-abc@1/%2Fcache", false],
])("knows whether the pin of a command is still needed to find %s", (path, isNeeded) => {
  const pins = {
    "web@1.service": { volumes: ["/var/lib/rkt/volumes/data"] },
    "web-run-abc@1.service": { volumes: [path] },
  };
  expect(isOnlyPin(Object.entries(pins), "web-run-abc@1.service")).toBe(isNeeded);
});

it("starts the container only when the client with a key has connected", () => {
  const options = parseOptions(`[Service]\nExecStartPre=${PREPARE}\nExecStart=/usr/lib/rkt/rt-exec pod web\n`);
  const job = proposeOneOff({ ...propose({ declared: [] }), options, container: undefined }, [], "abc", "0f");
  expect(job.options.slice(1, 3).map(({ name, value }) => `${name}=${value}`)).toEqual([
    "ExecStart=/usr/lib/rkt/rt-attach serve %N 0f /usr/lib/rkt/rt-exec pod web",
    "RuntimeDirectory=rkt/attach/%N",
  ]);
});

it("refuses a service whose volume is named after its unit", () => {
  const mounting = (volume: string) => propose({ declared: [], mounts: { "/data": volume } });
  expect(() => proposeOneOff(mounting("data-%p"), ["ls"], "abc")).toThrow("use fleetctl exec web");
  expect(proposeOneOff(mounting("data-%i"), ["ls"], "abc").name).toBe("web-run-abc");
});

it("starts no second PostgreSQL on the volume of a service", () => {
  const database = { ...propose({ declared: [], mounts: { "/data": "rows" } }), dataDirectory: "/data" };
  expect(() => proposeOneOff(database, [], "abc")).toThrow("would start a second PostgreSQL");
  expect(proposeOneOff(database, ["psql"], "abc").name).toBe("web-run-abc");
});
