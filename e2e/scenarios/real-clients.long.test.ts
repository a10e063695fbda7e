// Calls services with other people's clients: Debian's etcdctl, which has Go's gRPC and Go's resolver, nginx, and Python's Socket.IO.
import { debianTree, scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { whyNot } from "../harness/kinds.ts";
import { whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite } from "../harness/service-site.ts";
import { ShopImages } from "../harness/shop-images.ts";

const PACKAGES = [
  "base-files",
  "coreutils",
  "dash",
  "etcd-client",
  "etcd-server",
  "nginx",
  "python3-aiohttp",
  "python3-socketio",
];
const tree = await debianTree(PACKAGES, "trixie");
const reason = whyNot("container") ?? whyNoRegistry() ?? (tree.ok ? undefined : tree.reason);
if (reason !== undefined) process.stdout.write(`skipped: real clients: ${reason}\n`);

const NAMES = ["m1", "m2"];

/** Each replica knows only its own sessions, so long polling fails unless all requests of a client reach the same one. */
const CHAT_SERVER = `import socket, socketio
from aiohttp import web
server, app = socketio.AsyncServer(async_mode="aiohttp"), web.Application()
server.on("who", lambda session: socket.gethostname())
server.attach(app)
web.run_app(app, port=8080)
`;
const CHAT_CLIENT = `import asyncio, socketio, sys
async def talk():
    client = socketio.AsyncClient()
    await client.connect(sys.argv[1], transports=sys.argv[2].split(","), wait_timeout=30)
    print(client.transport(), *{await client.call("who") for _ in range(10)})
    await client.disconnect()
async def main():
    await asyncio.gather(*(talk() for _ in range(8)))
asyncio.run(main())
`;
/** With a variable in `proxy_pass`, nginx uses its own resolver, which knows no search domains. */
const NGINX = `daemon off; pid /tmp/pid; error_log stderr; events {}
http {
  access_log off;
  resolver 127.0.0.11;
  server { listen 8080; location / { proxy_pass http://$arg_name:8080/socket.io/?EIO=4&transport=polling; } }
}
`;

/** Each service has a host name for each machine, so that the client can choose where it enters the cluster. */
const formatCompose = (addressOf: (machine: string) => string) => `name: shop
services:
  store:
    image: registry.example/clients:1
    container_name: the_store
    networks: { default: { aliases: [keys.internal] } }
    command: etcd --data-dir /tmp/data --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://store:2379
    environment: { VIRTUAL_HOST: "store.m1.test,store.m2.test", VIRTUAL_PORT: 2379, VIRTUAL_PROTO: grpc }
    x-fleet: { Certificate: store-tls }
  chat:
    image: registry.example/clients:1
    command: python3 /app/server.py
    volumes: ["./app:/app:ro"]
    deploy: { replicas: 2 }
    labels:
      - traefik.http.routers.chat.rule=Host(\`chat.m1.test\`) || Host(\`chat.m2.test\`)
      - traefik.http.services.chat.loadbalancer.server.port=8080
      - traefik.http.services.chat.loadbalancer.sticky.cookie=true
  gateway:
    image: registry.example/clients:1
    command: /usr/sbin/nginx -e stderr -c /app/nginx.conf
    user: "1000"
    tmpfs: ["/tmp:mode=1777", "/var/lib/nginx:mode=1777"]
    volumes: ["./app:/app:ro"]
    environment: { VIRTUAL_HOST: gateway.test, VIRTUAL_PORT: 8080 }
  client:
    image: registry.example/clients:1
    command: sleep infinity
    volumes: ["./app:/app:ro"]
    environment: { GODEBUG: netdns=go, ETCDCTL_DIAL_TIMEOUT: 30s, ETCDCTL_COMMAND_TIMEOUT: 30s }
    extra_hosts: ${JSON.stringify(NAMES.flatMap((name) => ["store", "chat"].map((host) => `${host}.${name}.test:${addressOf(name)}`)))}
`;

describe.skipIf(reason !== undefined)("real clients", { timeout: scaled(300_000) }, () => {
  const parts = new AsyncDisposableStack();
  let cluster: ServiceSite;
  const inClient = (script: string) => cluster.site.sh(`fleetctl exec shop-client -- sh -ec '${script}'`);

  beforeAll(async () => {
    cluster = await ServiceSite.create(parts, NAMES);
    const { site, containers, registry } = cluster;
    await Promise.all([ShopImages.pushPackages(registry, "clients:1", PACKAGES), cluster.start(NAMES)]);
    await site.sh(`mkdir app
      openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out app/store.pem -subj /CN=store -addext subjectAltName=DNS:store.m1.test,DNS:store.m2.test
      cat app/store.pem key.pem | fleetctl secret set store-tls`);
    await cluster.write({
      "compose.yaml": formatCompose((name) => containers.addressOf(name)),
      "app/nginx.conf": NGINX,
      "app/server.py": CHAT_SERVER,
      "app/client.py": CHAT_CLIENT,
    });
    await site.sh("fleetctl ingress --machines m1,m2; fleetctl deploy .");
  }, scaled(1_200_000));
  afterAll(async () => await parts.disposeAsync());
  keepEvidenceOfFailures("real-clients", () => cluster.site);

  it.each(["store", "the_store", "keys.internal", "store.shop_default", "store.shop"])(
    "finds %s with Go's resolver",
    async (name) => {
      expect(await inClient(`etcdctl --endpoints http://${name}:2379 put key value`)).toBe("OK\n");
    },
  );

  it.each(["chat", "shop-chat-1", "chat.shop_default"])("finds %s with nginx's resolver", async (name) => {
    const url = `http://${cluster.containers.addressOf("m1")}/?name=${name}`;
    expect(await cluster.site.sh(`curl -s --noproxy '*' -H Host:gateway.test '${url}'`)).toContain('"sid"');
  });

  it.each(NAMES)("makes gRPC calls, also with streams and errors, through the ingress of %s", async (name) => {
    const etcdctl = `etcdctl --cacert /app/store.pem --endpoints https://store.${name}.test:443`;
    expect(await inClient(`${etcdctl} put via ${name}; ${etcdctl} get via`)).toBe(`OK\nvia\n${name}\n`);
    expect(await inClient(`set -- $(${etcdctl} lease grant 600); ${etcdctl} lease keep-alive --once $2`)).toContain(
      "TTL(600)",
    );
    expect(await inClient(`! ${etcdctl} get via --rev 1000000 2>&1`)).toContain("future revision");
  });

  it.each([
    { name: "m1", transports: "polling", last: "polling" },
    { name: "m2", transports: "polling,websocket", last: "websocket" },
  ])("keeps each Socket.IO session on one replica, with $transports", async ({ name, transports, last }) => {
    const sessions = (await inClient(`python3 /app/client.py http://chat.${name}.test ${transports}`))
      .trim()
      .split("\n");
    expect(sessions).toHaveLength(8);
    expect(new Set(sessions)).toEqual(new Set([`${last} shop-chat-1`, `${last} shop-chat-2`]));
  });
});
