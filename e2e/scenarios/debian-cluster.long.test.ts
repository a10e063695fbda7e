import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { DebianServers, SERVERS, whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { blockWith, readBlocks } from "../harness/manual.ts";
import { webFile } from "../harness/service-site.ts";

const reason = whyNoServers();
if (reason !== undefined) process.stdout.write(`skipped: Debian servers that join by token: ${reason}\n`);

const [, INIT = "", JOIN = "", ...REST] = readBlocks("start/debian");
const VOLUMES = "/var/lib/rkt/volumes";
const TRUST = "/var/lib/keelson/trust";

// Each test goes on with the cluster of the previous one.
describe.skipIf(reason !== undefined)("Debian 12 and 13 servers", () => {
  let servers: DebianServers;
  const on = (name: string, script: string) => servers.on(name, script);
  const refusal = (name: string, script: string) => on(name, `! { ${script}; }`);
  const eventually = (name: string, script: string) =>
    expect.poll(() => on(name, script), { timeout: scaled(180_000), interval: 1_000 });

  beforeAll(async () => {
    servers = await DebianServers.create();
    for (const name of SERVERS) await servers.install(name, name === "m2" ? "trixie" : "bookworm");
  }, scaled(1_200_000));
  afterAll(async () => await servers?.[Symbol.asyncDispose]());
  keepEvidenceOfFailures("debian-cluster", () => servers);

  it("keep an etcd that has data", async () => {
    await on("m1", "etcdctl put mine 1");
    expect(await refusal("m1", "osctl cluster init")).toContain('has keys, such as "mine"');
    await refusal("m1", "osctl cluster init --snapshot /etc/passwd");
    expect(await on("m1", "etcdctl del mine")).toBe("1\n");
  });

  it("start a cluster, and keep its token from other users", async () => {
    await servers.type(INIT);
    expect(await on("m1", "stat -c %a join.token")).toBe("600\n");
    await servers.copy("join.token", "m1", "m2", "m3");
  });

  it("change nothing for a wrong token or address, or beside data", async () => {
    for (const [script, message] of [
      [`sed -E 's/[.][^.]{22}[.]/.${"x".repeat(22)}./' join.token | osctl join`, "the token is not valid"],
      [`sed -E 's/.{43}@/${"x".repeat(43)}@/' join.token | osctl join`, "of another cluster"],
      ["sed 's/$/:1/' join.token | osctl join", "firewall"],
      ["head -c 60 join.token | osctl join", "missing or damaged"],
      ["osctl join $(cat join.token)", "other users can see"],
      ["osctl join --address 10.0.0.1 join.token", "but not 10.0.0.1"],
      ["osctl join --node-name m1 join.token", "there is another machine m1"],
      ["etcdctl put mine 1; osctl join join.token", "has keys"],
    ] as const)
      expect.soft(await refusal("m2", script)).toContain(message);
    expect(await on("m2", `test ! -e ${TRUST}/state.json; etcdctl del mine`)).toBe("1\n");
  });

  it("join by one command each, which can be repeated, and run a container", async () => {
    for (const block of [JOIN, JOIN, INIT, ...REST]) await servers.type(block);
    const [status, build] = [
      await on("m3", "osctl status"),
      await on("m3", "dpkg-query -Wf '${Version}' keelson-fleet"),
    ];
    expect(status.match(/\S+(?= +server +(?:leader|follower))/g)).toEqual([build, build, build]);
    expect(status).not.toContain("Warning");
    expect(await on("m3", "osctl trust status")).toContain("no recovery file");
    const address = /\/([\d.]+)/.exec(await on("m1", "fleetctl list-units"))?.[1];
    await eventually("m1", `curl -sf http://${address}:8080/hostname`).not.toBe("");
  });

  it("run a service by name and through the ingress, and no proxy before", async () => {
    await on("m1", "! pgrep haproxy");
    const file = webFile(
      "Secret=page,target=/www/index.html\nPull=never",
      "Replicas=3\nPort=8080/http\nHost=shop.example",
      "docker.io/library/busybox:1",
    );
    await on(
      "m1",
      `echo '${file}' > shop.container; printf one | fleetctl secret set page; fleetctl deploy --no-resolve-image shop.container`,
    );
    const inContainer =
      "rkt exec $(basename /run/fleet/units/shop@* .service) /bin/busybox wget -qO- http://shop:8080/";
    for (const name of ["m1", "m2"])
      expect(
        await on(
          name,
          `${inContainer}; curl -s --noproxy '*' http://shop:8080/; curl -s -H 'Host: shop.example' http://127.0.0.1/`,
        ),
      ).toBe("oneoneone");
  });

  it("run the new HAProxy and dnsmasq after apt has replaced them", async () => {
    const programs =
      "for unit in proxy dns; do readlink /proc/$(systemctl show --value -p MainPID fleet-$unit)/exe; done";
    await on("m1", "apt-get install -y --reinstall haproxy dnsmasq-base");
    await eventually("m1", programs).toBe("/usr/sbin/haproxy\n/usr/sbin/dnsmasq\n");
    expect(await on("m1", "curl -s -H 'Host: shop.example' http://127.0.0.1/")).toBe("one");
    await on("m1", "fleetctl destroy shop");
  });

  it.each(["m1", "m2"])("give a user of %s without root nothing", async (name) => {
    const asNobody = "cd /; setpriv --reuid=65534 --regid=65534 --clear-groups env HOME=/tmp";
    expect(await on(name, `${asNobody} osctl --version`)).toContain("osctl version");
    for (const command of [
      "etcdctl --command-timeout 2s get a",
      "fleetctl list-units",
      "osctl token",
      "osctl leave --force",
      "curl -sf --unix-socket /run/etcd/etcd.sock http://localhost/version",
      ...["http", "https"].flatMap((scheme) =>
        ["2379/version", "2380/version", "49153/fleet/v1/units"].map((at) => `curl -sfk ${scheme}://127.0.0.1:${at}`),
      ),
      ...[
        TRUST,
        `${TRUST}-etcd`,
        "/var/lib/keelson/etcd",
        "/etc/keelson/join.env",
        "/var/lib/fleet/machine.key",
        "/run/fleet/files",
        "/run/fleet/proxy",
      ].map((path) => `test -r ${path}`),
    ])
      await refusal(name, `${asNobody} ${command}`);
  });

  it("serve the admin API", async () => {
    await on("m2", "osctl user add ann --role admin | KEELSON_HOME=ann osctl login -");
    const asAnn = (script: string) => on("m2", `export KEELSON_HOME=$PWD/ann KEELSON_PROFILE=default; ${script}`);
    expect(await asAnn("osctl logs -n m1 etcd --since 1h")).toContain("ready to serve");
    for (const name of ["m1", "m2"])
      expect(await asAnn(`osctl exec -n ${name} -- echo '$PATH' '$$' %n`)).toBe("$PATH $$ %n\n");
    await asAnn(
      "osctl services; osctl top; osctl disks; osctl network; osctl restart -n m3 etcd; etcdctl put kept yes",
    );
    expect(await refusal("m1", "osctl apply --check -n m2")).toContain("is for Keelson OS");
    expect(await on("m1", blockWith("/metrics", "operate/monitoring"))).toContain("etcd_server_has_leader 1");
    await on("m1", "osctl user remove ann");
  });

  it("add a worker without etcd, whose join is killed at each step", async () => {
    await servers.install("m4", "trixie", { hasEtcd: false });
    await servers.type(blockWith("> m4.join"));
    await servers.copy("m4.join", "m1", "m4");
    // Before the token is sent; after it is used up; with a part of the files.
    for (const moment of [
      `[ -e ${TRUST}/pending.key ]`,
      "! systemctl -q is-active fleetd",
      `[ -e ${TRUST}/state.json ]`,
    ])
      await on("m4", `osctl join m4.join & until ${moment} || ! kill -0 $!; do :; done; kill -9 $! || :; wait`);
    await servers.type(blockWith("join m4.join"));
    expect(await on("m1", "fleetctl move web.service m4; osctl status -n m4")).toMatch(/worker +- +1/);
    expect(await refusal("m4", "etcdctl get kept")).toContain("permission denied");
  });

  it("tell a worker that a server's token does not change its role", async () => {
    await on("m1", "osctl token --server >/disk/server.join");
    expect(await refusal("m4", "osctl join /disk/server.join")).toContain("m4 is already a worker");
  });

  it("refuse to remove a machine until each of its volumes is named", async () => {
    const id = (await on("m4", `mkdir -p ${VOLUMES}/old; touch ${VOLUMES}/old/row; cat /etc/machine-id`)).trim();
    const unit = `[Service]\nStateDirectory=notes\nExecStart=/bin/sleep infinity\n[X-Fleet]\nMachineID=${id}`;
    await on("m1", `echo '${unit}' >notes.service; fleetctl start notes.service`);
    expect(await refusal("m1", "osctl cluster remove m4 --forget-data old")).toContain("notes (used by notes.service)");
    expect(await refusal("m1", "osctl cluster replace m4 --forget-data /var/lib/notes")).toContain(`${VOLUMES}/old`);
    expect(await on("m1", "osctl cluster remove m4 --dry-run --forget-data old,/var/lib/notes")).toContain("drain m4");
    await on("m1", "fleetctl destroy notes.service");
  });

  it("replace a server on the same host", async () => {
    expect(await refusal("m3", "osctl cluster replace m3")).toContain("on another server");
    await servers.type(blockWith("> m3.join"));
    await servers.copy("m3.join", "m1", "m3");
    await servers.type(blockWith("join m3.join"));
    expect(await on("m3", "etcdctl get kept --print-value-only; etcdctl member list | grep -c started")).toBe(
      "yes\n3\n",
    );
    expect(await on("m3", "osctl status -n m3; osctl restart -n m3 rkt-gc.timer")).not.toContain("drained");
    const metrics = "curl -s --unix-socket /run/fleet.sock http://localhost/metrics";
    await eventually("m1", metrics).toContain("fleet_etcd_quota_bytes 2147483648");
  });

  it("rotate their CA, with a server of Keelson OS among them", async () => {
    const { containers, disk } = servers;
    await on("m1", `osctl cluster add m5 --address ${containers.privateAddressOf("m5")} --site prod`);
    const machine = await containers.prepare("m5", disk.join("os"), await on("m1", "cat prod/secrets/m5.ign"));
    onTestFinished(() => machine.kill());
    await machine.restart();
    await eventually("m1", "osctl status -n m5").toContain("follower");
    const ca = () => on("m2", "osctl trust status | grep ^CA");
    const before = await ca();
    expect(await on("m1", blockWith("trust rotate"))).toContain("no longer trusted");
    expect(await ca()).not.toBe(before);
    await eventually("m4", "osctl status").toContain("m5");
    expect(await on("m1", "osctl trust status")).not.toContain("no recovery file");
    await on("m1", "osctl cluster remove m5");
  });

  it("replace a lost server by a new one, on which init was run by mistake", async () => {
    await servers.install("m3", "trixie");
    expect(await refusal("m1", "osctl restart -n m2 keelson-etcd")).toContain("--force");
    await servers.type(blockWith("> m3.join"));
    await servers.copy("m3.join", "m1", "m3");
    expect(await refusal("m3", "osctl cluster init; osctl join m3.join")).toContain("osctl leave");
    await on("m3", "osctl leave --force; osctl join m3.join");
    await eventually("m3", "osctl status").toContain("m3");
  });

  it("start the admin API without a quorum, and recover on a server", async () => {
    await on("m1", blockWith("snapshot status"));
    for (const name of ["m2", "m3"]) await servers.destroy(name);
    await on("m1", "systemctl restart etcd fleetd");
    await eventually("m1", "! osctl status -n m1").toMatch(/^m1 .* server/m);
    await on("m1", `${blockWith("cluster recover")}osctl cluster remove m2; osctl cluster remove m3`);
    await eventually("m1", "osctl status").toContain("m4");
  });

  it("restore a backup", async () => {
    await on("m1", "etcdctl del kept");
    for (const name of ["m1", "m4"]) await on(name, "osctl leave --force");
    await on(
      "m1",
      `${blockWith("init --snapshot backup.db")}osctl cluster replace m4 --forget-data /var/lib/notes > m4.join`,
    );
    await servers.copy("m4.join", "m1", "m4");
    await on("m4", "osctl join m4.join");
    await eventually("m1", "etcdctl get kept; fleetctl list-units").toMatch(/yes.*web.*running/s);
  });

  it("leave their data but no certificates when the packages are purged", async () => {
    await on("m1", "install -D /etc/passwd /var/lib/rkt/projects/shop/data/row");
    await on("m1", "install -D /etc/passwd /var/lib/fleet/backups/db/config");
    const purge = "apt-get purge -y 'keelson-*'";
    expect(await on("m1", `mkdir -p ${VOLUMES}/db; echo row >${VOLUMES}/db/table; ${purge}`)).toContain(
      `${VOLUMES}/db`,
    );
    expect(await on("m1", `cat ${VOLUMES}/db/table; ls /var/lib/keelson; ls /var/lib/rkt; ls /var/lib/fleet`)).toBe(
      "row\netcd\nprojects\nvolumes\nbackups\nmachine.key\n",
    );
    await on("m1", "test ! -e /etc/keelson; ! getent group etcd fleet-proxy | grep . && ! pgrep dnsmasq");
  });
});
