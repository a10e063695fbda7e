import { expect, it } from "vitest";
import type { HaproxyHost } from "./frontends.ts";
import { haproxyCommands, haproxyFiles, haproxyState } from "./haproxy-state.ts";
import { assignMachineSlots, type MachineSlots } from "./machine-checks.ts";
import { DEFAULT_HEALTH_CHECK, type Ingress, type ProxiedService, type Slot } from "./table.ts";

const PEER: Slot = { peer: { machineId: "m2", address: "192.0.2.2", port: 49154 } };
const LOCAL: Slot = { local: { address: "172.16.64.2", ports: { h0: 80, all: 0 } } };
const WEB: ProxiedService = {
  name: "web",
  address: "240.1.0.0",
  names: [],
  callers: [],
  healthPath: "/up",
  routes: [
    { id: "h0", ports: [80] },
    { id: "all", ports: [0] },
  ],
  slots: [{}, {}],
};
const INGRESS: Ingress = {
  hosts: [{ host: "a.example", prefix: "", service: "web" }],
  listeners: [{ port: 25, service: "web", target: 25 }],
  trusted: [],
  isReady: true,
};

function build(
  service: Partial<ProxiedService> = {},
  ingress: Partial<Ingress> = {},
  host: Partial<HaproxyHost> = {},
  certificates = {},
) {
  return haproxyState(
    { range: "240.0.0.0/12", subnets: {}, services: [{ ...WEB, ...service }], ingress: { ...INGRESS, ...ingress } },
    { own: "", trusted: "", certificates },
    { directory: "/p", threads: 1, hasIpv6: false, takenPorts: [], ...host },
  );
}

it("enables the new server of a moved replica before it disables the old one", () => {
  const commands = haproxyCommands(build({ slots: [PEER, {}] }), build({ slots: [{}, LOCAL] }));
  expect(commands?.filter((command) => command.startsWith("set server at-"))).toEqual([
    "set server at-web-h0/r1 addr 172.16.64.2 port 80",
    "set server at-web-h0/r1 state ready",
    "set server at-web-h0/r1 health up",
    "set server at-web-all/r1 addr 172.16.64.2",
    "set server at-web-all/r1 state ready",
    "set server at-web-all/p0 state drain",
    "set server at-web-h0/p0 state drain",
  ]);
});

it("changes maps without a reload, and skips those that HAProxy has not loaded", () => {
  const hosts = [{ host: "a.example", prefix: "", service: "shop" }];
  expect(haproxyCommands(build(), build({}, { hosts, trusted: ["10.0.0.0/8"], isReady: false }))).toEqual([
    "set map /p/hosts.map a.example/ shop-h0",
    "add map /p/trusted.map 10.0.0.0/8 yes",
    "del map /p/ingress.map ready",
  ]);
  expect(haproxyCommands(build({}, { hosts: [] }), build({}, { hosts: [], isReady: false }))).toEqual([]);
});

it.each([
  [{ retries: 5 }, "check inter 1s downinter 250ms fall 5 "],
  [{ intervalMs: 500 }, "check inter 500ms downinter 250ms fall 3 "],
  [{ intervalMs: 10_000 }, "check inter 10s fastinter 1s downinter 250ms fall 21 "],
  [{ timeoutMs: 20_000 }, "timeout check 20s\n"],
])("reloads for the health check %j", (changes, text) => {
  const state = build({ healthCheck: { ...DEFAULT_HEALTH_CHECK, ...changes } });
  expect(haproxyFiles(state).get("haproxy.cfg")).toContain(text);
  expect(haproxyCommands(build(), state)).toBeUndefined();
});

it("writes the same files for the default health check as for none", () => {
  const files = haproxyFiles(build({ healthCheck: DEFAULT_HEALTH_CHECK }));
  expect(files).toEqual(haproxyFiles(build()));
  expect(files.get("haproxy.cfg")).toContain(" check inter 1s downinter 250ms fall 3 rise 1 observe layer4 ");
});

it.each([
  [{}, [], [80, 25]],
  [{ "a.example": "pem" }, [], [80, 443, 25]],
  [{ "a.example": "pem" }, [443, 25], [80]],
])(
  "with the certificates %j and the taken ports %j, binds %j and redirects only to its own port",
  (certificates, takenPorts, ports) => {
    const { frontends } = build({}, {}, { takenPorts }, certificates);
    expect(Array.from(frontends.matchAll(/bind :(\d+)/g), ([, port]) => Number(port))).toEqual([49154, ...ports]);
    expect(frontends.includes("redirect scheme https")).toBe(ports.includes(443));
  },
);

it("confines the workers if it has a user for them", () => {
  expect(build({}, {}, { user: "proxy" }).frontends).toContain("user proxy\n  group proxy\n  chroot /p/empty\n");
});

it("only disables a replica's checked servers when it becomes a fallback", () => {
  const slot = { ...PEER, ...LOCAL };
  expect(
    haproxyCommands(
      build({ failsOpen: true, slots: [slot] }),
      build({ failsOpen: true, slots: [{ fallback: slot }] }),
    )?.filter((command) => !/here-|local.map/.test(command)),
  ).toEqual(["set server at-web-all/r0 state maint", "set server at-web-h0/r0 state maint"]);
});

it("keeps the slot in which a machine is checked while other machines come and go", () => {
  const assign = (ports: number[], previous?: MachineSlots) => {
    const slots = ports.map((port) => ({ peer: { machineId: "", address: "::1", port } }));
    return assignMachineSlots({ range: "", subnets: {}, services: [{ ...WEB, slots }] }, previous);
  };
  const second = assign([3, 2, 2], assign([1, 2]));
  expect(second.slice(0, 4)).toEqual(["", "::1 2", "::1 3", ""]);
  const many = assign([...Array(20).keys()], second);
  expect([many[1], new Set(many).size, assign([], many).length]).toEqual(["::1 2", 21, 32]);
});
