import { readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { Channel } from "@keelson/grpc";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { eventually } from "@keelson/testkit";

const ROOT = resolve(import.meta.dirname, "../../../..");
export const SOCKET = "/run/crio/crio.sock";
export const REGISTRY = "127.0.0.1:5000";
/** busybox, with a user `app` (1000) in the group `extra` (2000), and a page in /www. */
export const IMAGE = `${REGISTRY}/box:1`;
/** The same behind a login. */
export const PRIVATE = { image: "127.0.0.1:5001/private:1", username: "app", password: "secret" };

/** Why a node cannot run here; undefined when it can. */
export const whyNoNode = problem;

/** A network as people write it for a single node. */
const NETWORK = JSON.stringify({
  cniVersion: "1.0.0",
  name: "pods",
  plugins: [
    {
      type: "bridge",
      bridge: "cni0",
      isDefaultGateway: true,
      ipMasq: true,
      hairpinMode: true,
      ipam: { type: "host-local", ranges: [[{ subnet: "10.244.0.0/24" }]] },
    },
    { type: "portmap", capabilities: { portMappings: true } },
  ],
});

const SETUP = `
rm -rf /usr/lib/crid; ln -s ${ROOT}/packages/cri/scripts /usr/lib/crid
# The root of the machine is an overlay, which cannot hold the changes of others.
for name in kubelet containerd; do mkdir -p /var/lib/rkt/$name /var/lib/$name; mount --bind /var/lib/rkt/$name /var/lib/$name; done
# podman has left one.
rm -rf /etc/cni/net.d
mount --make-rshared /
ip link add node0 type bridge; ip address add 10.99.0.1/24 dev node0; ip link set node0 up; ip route add default via 10.99.0.254
cd /var/lib/rkt
mkdir -p more/etc more/www more/tmp; chmod 1777 more/tmp
printf 'root:x:0:0::/root:/bin/sh\\napp:x:1000:1000::/:/bin/sh\\n' >more/etc/passwd
printf 'root:x:0:\\napp:x:1000:\\nextra:x:2000:app\\n' >more/etc/group
echo 'hello from a pod' >more/www/index.html
tar -C more -cf more.tar etc www tmp; umoci raw add-layer --image layout:box more.tar
perl -e 'print "${PRIVATE.username}:", crypt("${PRIVATE.password}", q($2y$05$abcdefghijklmnopqrstuu))' >htpasswd
registry() {
  printf 'version: 0.1\\nlog: {level: error}\\nstorage: {inmemory: {}}\\nhttp: {addr: "127.0.0.1:%s"}\\n%s\\n' "$1" "$2" >registry-$1.yml
  systemd-run --quiet --unit=registry-$1 docker-registry serve $PWD/registry-$1.yml
}
registry 5000 ''
registry 5001 'auth: {htpasswd: {realm: test, path: /var/lib/rkt/htpasswd}}'
`;

/** A machine with real systemd, crun and CNI plugins, crid as a service, and Debian's registry on its loopback. */
export class TestNode implements AsyncDisposable {
  readonly machine: PodMachine;
  /** To crid. It connects again after a restart. */
  readonly channel: Channel;

  private constructor(machine: PodMachine) {
    this.machine = machine;
    this.channel = new Channel(`unix://${this.path(SOCKET)}`);
  }

  /** Boots the machine. crid does not run yet. */
  static async boot(): Promise<TestNode> {
    const node = new TestNode(await PodMachine.boot({}));
    await makeBoxLayout(node.machine.directory, join(node.machine.directory, "rkt/layout"));
    await node.sh(SETUP);
    const push = "skopeo copy --quiet --dest-tls-verify=false oci:/var/lib/rkt/layout:box";
    const login = `--dest-creds=${PRIVATE.username}:${PRIVATE.password}`;
    await eventually(() => node.sh(`${push} docker://${IMAGE}; ${push} ${login} docker://${PRIVATE.image}`), {
      what: "the registries",
    });
    return node;
  }

  /** Starts crid with the unit of the image. */
  async startCrid(): Promise<void> {
    await this.machine.install("crid");
    const unit = await readFile(join(ROOT, "image/rootfs/usr/lib/systemd/system/crid.service"), "utf8");
    await this.write("/run/systemd/system/crid.service", unit.replace(/^ExecStart=.*/m, "ExecStart=/usr/bin/crid"));
    await this.sh("systemctl daemon-reload; systemctl start crid || { journalctl --unit crid >&2; exit 1; }");
  }

  /** Writes the CNI configuration, as a network plugin does. */
  async addNetwork(): Promise<void> {
    await this.sh("mkdir -p /etc/cni/net.d");
    await this.write("/etc/cni/net.d/10-pods.conflist", NETWORK);
  }

  /** Returns the path by which this process reaches a file of the machine. */
  path(inside: string): string {
    return `/proc/${this.machine.box.pid}/root${inside}`;
  }

  async write(inside: string, content: string): Promise<void> {
    await writeFile(this.path(inside), content);
  }

  /** Runs a script that must succeed, and returns its output without the last line end. */
  async sh(script: string, timeoutMs = 100_000): Promise<string> {
    return (await this.machine.box.exec(["sh", "-euc", script], { timeoutMs })).stdout.trimEnd();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.channel[Symbol.dispose]();
    await this.machine[Symbol.asyncDispose]();
  }
}
