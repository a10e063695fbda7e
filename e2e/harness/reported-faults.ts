// Faults that a cluster of m1, m2 and m3 must report, and the application that they hit.
import { type ServiceSite, webFile } from "./service-site.ts";

type Step = (cluster: ServiceSite) => Promise<unknown>;

export interface ReportedFault {
  /** The type of the one problem that it causes. */
  readonly type: string;
  readonly cause: RegExp;
  /** Has no effect on the health of the cluster. */
  readonly prepare?: Step;
  readonly inject: Step;
  readonly repair: Step;
}

export const SERVERS = ["m1", "m2", "m3"];

export const IMAGE_FILES = {
  "www/index.html": "ok\n",
  "www/cgi-bin/app": `#!/bin/sh
[ ! -e /tmp/broken ] || printf 'Status: 500 Internal Server Error\\r\\n'
printf 'Connection: close\\r\\nContent-Length: 0\\r\\n\\r\\n'
`,
  dump: '#!/bin/sh\n[ ! -e /tmp/broken ] && echo rows >"$BACKUP_DIRECTORY/rows"\n',
};

/** The database stays on a machine that is never lost. */
export const formatUnits = (homeId: string) => ({
  "web.container": webFile("", "Port=8080/http\nHost=web.test\nHealthPath=/index.html"),
  "db.container": webFile("Volume=rows:/data", `MachineID=${homeId}\nBackupCommand=/dump`),
  "report.service": "[Service]\nType=oneshot\nExecStart=/bin/test ! -e /run/broken\n",
  "broken.container": webFile("Exec=/bin/sh -c 'exit 7'"),
});

const on =
  (names: readonly string[], script: string): Step =>
  async ({ site }) => {
    for (const name of names) await site.on(name, `set -e; ${script}`);
  };
const operate =
  (script: string): Step =>
  ({ site }) =>
    site.sh(script);
const chain =
  (...steps: Step[]): Step =>
  async (cluster) => {
    for (const step of steps) await step(cluster);
  };
const repeat = (command: string) => `systemd-run -q --collect -u fault sh -c 'while sleep 0.5; do ${command}; done'`;
const visitFrom = (address: string) =>
  `curl -so /dev/null --interface ${address} -H Host:web.test 127.0.0.1/cgi-bin/app`;
const filter = (hook: "input" | "forward", names: readonly string[], rules: string) => ({
  inject: on(names, `nft 'table inet fault { chain ${hook} { type filter hook ${hook} priority 0; ${rules}; }; }'`),
  repair: on(names, "nft delete table inet fault"),
});
const stall = (name: string, unit: string) => ({
  inject: on([name], `systemctl kill -s STOP ${unit}`),
  repair: on([name], `systemctl kill -s CONT ${unit}`),
});

const QUOTA_FILE = "/run/systemd/system/etcd.service.d/quota.conf";
const RESTART_ETCD = "systemctl daemon-reload; systemctl restart etcd";

export const createFullEtcd = (servers: readonly string[]): ReportedFault => ({
  type: "EtcdFull",
  cause: /etcd is full/,
  // Filling the default of 2 GiB would take too long.
  prepare: chain(
    on(
      servers,
      `printf '[Service]\\nEnvironment=ETCD_QUOTA_BACKEND_BYTES=8000000\\n' | install -Dm644 /dev/stdin ${QUOTA_FILE}; ${RESTART_ETCD}`,
    ),
    ({ site }) => site.eventually("osctl status"),
  ),
  inject: operate("for i in $(seq 20); do head -c 900000 /dev/urandom | base64 | etcdctl put hog$i || break; done"),
  repair: on(servers, `rm ${QUOTA_FILE}; ${RESTART_ETCD}`),
});

export const REPORTED_FAULTS: Readonly<Record<string, ReportedFault>> = {
  "a full disk": {
    type: "DiskPressure",
    cause: /the disk at \S+ is almost full/,
    inject: on(["m2"], "fallocate -l $(df -B1 --output=avail /var | tail -n 1) /var/hog"),
    repair: on(["m2"], "rm /var/hog"),
  },
  "a lost quorum": {
    type: "NoQuorum",
    cause: /cannot reach a quorum/,
    ...filter("input", SERVERS, "tcp dport 2380 reject with tcp reset"),
  },
  "a full etcd": createFullEtcd(SERVERS),
  "a power cut": {
    type: "MachineLost",
    cause: /m3: it is lost/,
    inject: ({ site }) => site.machine("m3").powerCut(),
    repair: ({ site }) => site.machine("m3").restart(),
  },
  "a crash loop": {
    type: "CrashLooping",
    cause: /web@1 .*fleetctl journal web/,
    inject: on(SERVERS, repeat('systemctl kill --kill-whom=main -s KILL "web@*"')),
    repair: chain(on(SERVERS, "systemctl stop fault"), operate("fleetctl restart web")),
  },
  "a failing health check": {
    type: "ServiceDown",
    cause: /web@1.* is not ready.*404/,
    inject: operate("fleetctl exec web -- busybox mv /www/index.html /tmp"),
    repair: operate("fleetctl exec web -- sh -c 'echo ok >/www/index.html'"),
  },
  "an application that answers with 500": {
    type: "ServiceErrors",
    cause: /most of its requests fail/,
    // The errors of a single client would count only after three minutes.
    inject: chain(
      operate("fleetctl exec web -- busybox touch /tmp/broken"),
      on(["m1"], repeat(["127.0.0.2", "127.0.0.3"].map(visitFrom).join("; "))),
    ),
    repair: chain(on(["m1"], "systemctl stop fault"), operate("fleetctl exec web -- busybox rm /tmp/broken")),
  },
  "a hung proxy": { type: "AgentDown", cause: /fleet-proxy hangs/, ...stall("m2", "fleet-proxy") },
  "a hung etcd member": { type: "AgentDown", cause: /its etcd member is down/, ...stall("m3", "etcd") },
  "a failed job": {
    type: "JobFailed",
    cause: /fleetctl journal report/,
    inject: chain(on(SERVERS, "touch /run/broken"), operate("! fleetctl run report")),
    repair: chain(on(SERVERS, "rm /run/broken"), operate("fleetctl run report")),
  },
  "a failed deploy": {
    type: "DeployFailed",
    cause: /the deploy of revision 1 has failed/,
    inject: operate("! fleetctl deploy broken.container"),
    repair: operate("fleetctl destroy broken"),
  },
  "a failed backup": {
    type: "BackupFailing",
    cause: /fleetctl backup (?:run rows|status)/,
    inject: operate("fleetctl exec db -- busybox touch /tmp/broken; ! fleetctl backup run db"),
    repair: operate("fleetctl exec db -- busybox rm /tmp/broken; fleetctl backup run db"),
  },
  "a read-only file system": {
    type: "ReadOnlyFilesystem",
    cause: /\/var\/lib\/rkt is read-only/,
    inject: on(["m3"], "mkdir -p /var/lib/rkt; mount --bind -o ro /var/lib/rkt /var/lib/rkt"),
    repair: on(["m3"], "umount --lazy /var/lib/rkt"),
  },
  "a lack of inodes": {
    type: "DiskPressure",
    cause: /running out of inodes/,
    inject: on(["m3"], "mkdir /var/hog; cd /var/hog; seq 3000 $(df --output=iavail . | tail -n 1) | xargs touch"),
    repair: on(["m3"], "rm -r /var/hog"),
  },
  // This one comes first. After the next, which still admits visitors, fleetd looks at the rules only every three minutes.
  "a firewall that blocks visitors": {
    type: "IngressBlocked",
    cause: /the firewall lets no visitor reach port 80/,
    ...filter("input", ["m1"], "iif != lo tcp dport { 80, 443 } reject"),
  },
  "a firewall that blocks containers": {
    type: "ContainerNetworkBlocked",
    cause: /the firewall keeps containers/,
    ...filter(
      "input",
      ["m1"],
      'policy drop; ct state established,related accept; iif lo accept; iifname "eth*" accept',
    ),
  },
  "a firewall that forwards nothing": {
    type: "ContainerNetworkBlocked",
    cause: /keeps containers from reaching other hosts/,
    // Real servers have a default route. This one leads into the network between the machines, where nothing answers.
    prepare: on(["m1"], "ip route replace default dev eth0"),
    ...filter("forward", ["m1"], "policy drop; ct state established,related accept"),
  },
};
