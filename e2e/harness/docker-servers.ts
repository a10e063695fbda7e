// Debian servers on which a real Docker Engine runs beside Keelson.
import { once } from "node:events";
import { copyFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type Services, serviceAddress } from "@keelson/cluster";
import { condaProgram } from "@keelson/testkit";
import { CACHED } from "./debian-machine.ts";
import { DebianServers, whyNoServers } from "./debian-servers.ts";

/** Makes the image `box`, which has BusyBox, the user `app`, and a page in /www. */
const BUILD_BOX = `cd $(mktemp -d); chmod 755 .; mkdir -p bin etc root usr/bin www; mkdir -m 1777 tmp
  cp /usr/bin/busybox bin; ln -s /bin/busybox usr/bin/env; echo hello >www/index.html
  for name in $(busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
  printf '%s\\n' root:x:0:0::/root:/bin/sh app:x:1000:1000::/home/app:/bin/sh >etc/passwd
  printf '%s\\n' root:x:0: app:x:1000: media:x:44:app >etc/group
  tar -c . | docker import -c 'CMD ["sh"]' - box`;

/** Where the servers see the newest Compose. Debian's is too old for some keys. */
export const NEWEST_COMPOSE = "/disk/docker-compose";

/** Returns why servers with Docker cannot run here, or undefined. */
export async function whyNoDockerServers(): Promise<string | undefined> {
  if (whyNoServers() !== undefined) return whyNoServers();
  const compose = await condaProgram("docker-compose");
  return compose.ok ? undefined : compose.reason;
}

export interface DockerServers {
  readonly servers: DebianServers;
  /** `HOST:PORT` of a web server that is not on any of the servers. It answers `outside`. */
  readonly outside: string;
}

/** Starts m1 as a cluster of one server with default settings. Docker and the cluster both have the image `box`. */
export async function startDockerServers(parts: AsyncDisposableStack, others: Services = {}): Promise<DockerServers> {
  const web = parts.use(createServer((_request, response) => response.end("outside\n")).listen(0, "127.0.0.1"));
  await once(web, "listening");
  const services = { ...others, outside: (web.address() as AddressInfo).port };
  const servers = parts.use(await DebianServers.create(services));
  const compose = await condaProgram("docker-compose");
  if (compose.ok) await copyFile(join(compose.bin, "docker-compose"), servers.disk.join("docker-compose"));
  await addDockerServer(servers, "m1");
  await servers.on("m1", "osctl cluster init --address 10.0.0.1 >join.token; fleetctl image push box");
  const { host, port } = serviceAddress(services, "outside");
  return { servers, outside: `${host}:${port}` };
}

/** Boots a server whose Docker has the image `box`. Keelson is installed, but the server is in no cluster. */
export async function addDockerServer(servers: DebianServers, name: string, cached = CACHED): Promise<void> {
  await servers.install(name, "trixie", { hasDocker: true, storage: servers.disk.path, cached });
  await servers.eventuallyOn(name, "docker info", 180_000);
  await servers.on(name, BUILD_BOX);
}
