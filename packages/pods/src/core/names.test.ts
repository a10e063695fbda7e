import { describe, expect, it } from "vitest";
import { cniChains } from "./cni.ts";
import { inheritHosts, parseHostsFile } from "./names.ts";
import { parseNetworkConfig } from "./network-config.ts";
import { podLayout } from "./pod-files.ts";
import { parseRunArguments } from "./run-arguments.ts";
import { planOf } from "./testing.ts";

it("reads /etc/hosts with comments, several names on a line and CRLF", () => {
  expect(
    parseHostsFile("# none\r\n127.0.0.1\tlocalhost\r\n\r\n10.0.0.9  db.example db # the database\r\nfe80::1%lo0 x"),
  ).toEqual([
    { ip: "127.0.0.1", name: "localhost" },
    { ip: "10.0.0.9", name: "db.example" },
    { ip: "10.0.0.9", name: "db" },
  ]);
});

describe("a network with names", () => {
  const network = (argument: string) => ({
    kind: "cni" as const,
    ports: [],
    networks: [
      {
        name: "shop",
        interface: "eth0",
        args: argument.split(";"),
        cniVersion: "1.0.0",
        plugins: [
          { type: "bridge", ipam: { type: "host-local" } },
          { type: "dnsname", domainName: "dns.podman" },
        ],
      },
    ],
  });

  it("does not call podman's plugin, and has the names of the pod and its aliases", () => {
    const [chain] = cniChains(network("ALIAS=db;alias=Cache;alias=localhost;MAC=02:00:00:00:00:01"), ["host", "a@b"]);
    expect(chain?.stages.map(({ plugin }) => plugin)).toEqual(["bridge"]);
    expect(chain).toMatchObject({
      names: ["host", "db", "Cache", "cache"],
      args: "IgnoreUnknown=1;MAC=02:00:00:00:00:01",
    });
  });

  it("requests an IPv4 address by CNI_ARGS and an IPv6 address by the configuration", () => {
    const [chain] = cniChains(network("ip=10.0.0.5;IP6=fd00::5"));
    expect(chain?.args).toBe("IgnoreUnknown=1;IP=10.0.0.5");
    expect(JSON.parse(`${chain?.stages[0]?.head}}`)).toMatchObject({ args: { cni: { ips: ["fd00::5"] } } });
  });
});

describe("a pod", () => {
  const shop = parseNetworkConfig(
    '{"name":"shop","plugins":[{"type":"bridge","dns":{"nameservers":["10.1.0.53","x"]}},{"type":"dnsname"}]}',
    "shop.conflist",
  );
  const networks = new Map([["shop", shop]]);
  const namesOf = (argv: readonly string[]) =>
    podLayout(planOf(argv, { networks }), { podDirectory: "/pod" }).files.find(
      ({ path }) => path === "net/0-shop/names",
    )?.content;

  it("is found by its host name, its own name and its aliases", () => {
    expect(namesOf(["--net=shop:ALIAS=db", "--hostname=pg", "--pod-name=postgres", "one"])).toBe("pg postgres db\n");
    expect(namesOf(["--net=shop", "one"])).toBe("\n");
  });

  it("uses the name servers of its network unless it has its own", () => {
    expect(planOf(["--net=shop", "one"], { networks }).dns).toEqual({
      mode: "list",
      resolvConf: "nameserver 10.1.0.53\n",
    });
    expect(planOf(["--net=shop", "--dns=10.9.9.9", "one"], { networks }).dns.resolvConf).toBe("nameserver 10.9.9.9\n");
    expect(planOf(["--net=host", "one"], { networks }).dns.mode).toBe("host");
  });
});

it.each([
  ["--net=fleet.shop", ["10.0.0.9 nas"]],
  ["--net=fleet.shop --dns=10.0.0.53", ["240.1.2.0 db", "10.0.0.9 nas", "240.1.2.0 shop-db"]],
  ["--net=backend", ["10.0.0.9 nas", "10.0.0.9 db"]],
  ["--net=host", ["10.0.0.9 nas", "10.0.0.9 db", "240.1.1.0 db", "240.1.2.0 shop-db"]],
])("lets no service of another project hide the names of a pod with %s", (flags, expected) => {
  const text = `10.0.0.9 nas db
# BEGIN services of fleet
240.1.1.0 db.fleet.internal db.default.fleet.internal db
240.1.2.0 shop-db.fleet.internal db.shop.fleet.internal shop-db
# END services of fleet
`;
  const hosts = inheritHosts(text, parseRunArguments([...flags.split(" "), "one"]).request);
  expect(hosts.flatMap(({ ip, name }) => (name.includes(".") ? [] : `${ip} ${name}`))).toEqual(expected);
});
