// The Debian server m1 on which the generated projects run, and the hosts around it.
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { CACHED } from "../harness/debian-machine.ts";
import { DebianServers } from "../harness/debian-servers.ts";
import { addDockerServer } from "../harness/docker-servers.ts";
import { UNMOUNTED } from "./file-scripts.ts";
import { ADDRESSES, SECOND_DISK, type Server } from "./model.ts";
import { formatWrite } from "./shell.ts";

/** The machines whose network namespaces the clients use. Only the server is booted. */
export const HOSTS = { server: "m1", visitor: "m2", office: "m3", neighbour: "m4" } as const;
export type Host = keyof typeof HOSTS;

const DOCKER_UNITS = "docker.socket docker.service containerd.service";
const MOUNT_UNIT = `[Mount]
What=/disk/second-disk.img
Where=${SECOND_DISK}
Options=loop
[Install]
WantedBy=local-fs.target`;
const ADD_SECOND_DISK = `${formatWrite("/etc/systemd/system/mnt-data.mount", MOUNT_UNIT)}
  systemctl enable --now mnt-data.mount`;
const MOVE_DATA_ROOT = `systemctl stop docker.socket docker.service
  cp -a /var/lib/docker ${SECOND_DISK}/docker
  find /var/lib/docker -mindepth 1 -delete
  echo '{ "data-root": "${SECOND_DISK}/docker" }' >/etc/docker/daemon.json
  systemctl start docker`;
/** Adds the server's Perl and our application to the image `box`. */
const BUILD_IMAGE = `cd $(mktemp -d); chmod 755 .
  container=$(docker create box); docker export $container | tar -x; docker rm $container
  cp -rL --parents /usr/bin/perl /usr/lib/*/perl-base $(ldd /usr/bin/perl | grep -o '/\\S*') .
  cp -r /disk/application .; chmod -R a+rX application; install -d -m 777 .${UNMOUNTED}
  tar -c . | docker import - application`;
/** A network namespace outlives its machine, so this removes what a real server would lose with its power. */
const RESET_NETWORK = `for link in $(ls /sys/class/net | grep -vxE 'lo|eth[01]'); do
    ip link delete $link 2>/dev/null || :
  done
  sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0 net.ipv4.conf.all.route_localnet=0`;

export class Site implements AsyncDisposable {
  readonly servers: DebianServers;

  private constructor(servers: DebianServers) {
    this.servers = servers;
  }

  static async create(): Promise<Site> {
    await using parts = new AsyncDisposableStack();
    const site = new Site(parts.use(await DebianServers.create()));
    const { containers, disk } = site.servers;
    await cp(join(import.meta.dirname, "application"), disk.join("application"), { recursive: true });
    for (const host of ["server", "visitor", "office"] as const)
      await containers.changeAddress(HOSTS[host], "add", ADDRESSES[host], "eth0");
    await site.#inNetwork("visitor", `ip address add ${ADDRESSES.visitorV6}/64 dev eth0 nodad`);
    parts.move();
    return site;
  }

  /** Runs a script on the server. */
  async run(script: string): Promise<string> {
    return await this.servers.on(HOSTS.server, script);
  }

  /** Replaces the server with a new one, whose Docker has the image `application`. It is in no cluster yet. */
  async install({ hasIpv6, secondDisk }: Server): Promise<void> {
    await this.servers.destroy(HOSTS.server);
    await this.#inNetwork("server", `${RESET_NETWORK}\nip -6 address flush dev eth0 scope global`);
    if (hasIpv6) await this.#inNetwork("server", `ip address add ${ADDRESSES.serverV6}/64 dev eth0 nodad`);
    await addDockerServer(this.servers, HOSTS.server, [...CACHED, "ufw"]);
    await this.run("apt-get install -y procps; install -d -o 1000 -g 1000 -m 700 /home/deploy");
    if (secondDisk !== "none") {
      const image = this.servers.disk.join("second-disk.img");
      await run(["sh", "-ec", 'rm -f "$0"; truncate -s 8G "$0"; mkfs.ext4 -q "$0"', image]);
      await this.run(ADD_SECOND_DISK);
    }
    if (secondDisk === "data-root") await this.run(MOVE_DATA_ROOT);
    await this.run(BUILD_IMAGE);
  }

  async rebootWithoutDocker(): Promise<void> {
    await this.run(`systemctl mask ${DOCKER_UNITS}`);
    await this.servers.machine(HOSTS.server).powerOff();
    await this.#inNetwork("server", RESET_NETWORK);
    await this.servers.powerOn(HOSTS.server);
  }

  async bringDockerBack(): Promise<void> {
    await this.run(`systemctl unmask ${DOCKER_UNITS}; systemctl start docker`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.servers[Symbol.asyncDispose]();
  }

  async #inNetwork(host: Host, script: string): Promise<void> {
    await run(["ip", "netns", "exec", this.servers.containers.netnsOf(HOSTS[host]), "sh", "-ec", script]);
  }
}
