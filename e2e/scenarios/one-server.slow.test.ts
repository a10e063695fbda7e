// The life of an application on one server, with the commands of the README and the manual and no changed setting.
import { copyFile } from "node:fs/promises";
import { serviceAddress } from "@keelson/cluster";
import { findProgram } from "@keelson/image-builder";
import { scaled, startS3Server, TestCa, tempDir, whyNoStorageServers } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { PACKAGES, whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { blockWith } from "../harness/manual.ts";
import { ReleaseServers } from "../harness/release-servers.ts";
import { whyNoRelease } from "../harness/release-site.ts";

const reason = whyNoServers() ?? whyNoRelease() ?? (await whyNoStorageServers());
if (reason !== undefined) process.stdout.write(`skipped: the life of one server: ${reason}\n`);

const DOCKERFILE = `FROM scratch
COPY busybox /bin/
COPY index.html /www/
STOPSIGNAL SIGKILL
CMD ["/bin/busybox", "httpd", "-f", "-p", "80", "-h", "/www"]`;
const COMPOSE = `services:
  web:
    build: .
    ports: ["8000:80"]
    volumes: [uploads:/www/uploads]
    secrets: [{ source: motto, target: /www/motto }]
volumes:
  uploads:
secrets:
  motto: { external: true }`;
/** Reads a file of the image, the secret, and a file of the volume. */
const INSPECT = "curl -fsS -m 5 http://127.0.0.1:8000/{index.html,motto,uploads/photo}";
const AS_NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups env -C / HOME=/tmp";
const AS_ANN = `${AS_NOBODY} KEELSON_PROFILE=default env -C /tmp`;
/** Prints the commands with which a user without root reaches etcd or fleetd, and then the TCP ports of both. */
const LIST_WAYS_IN = `etcdctl endpoint health >/dev/null; until fleetctl list-machines --no-legend 2>/dev/null | grep -q .; do sleep 0.2; done
  for command in 'etcdctl --command-timeout=2s get a' 'fleetctl list-units' \
    'curl -sf --unix-socket /run/etcd/'{etcd,peer}'.sock http://localhost/version'; do
    ! ${AS_NOBODY} $command >/dev/null 2>&1 || echo "$command"
  done
  ss -Hltnp | grep -E "pid=($(systemctl show -P MainPID etcd fleetd | xargs | tr ' ' '|'))," | awk '{ print $4 }' | sort`;
const backups = (text: string) => blockWith(text, "guides/backups");

// Each test continues where the previous one has ended.
describe.skipIf(reason !== undefined)("one Debian server", () => {
  const parts = new AsyncDisposableStack();
  let servers: ReleaseServers;
  let s3Address: string;
  let fourCommands: string;
  const photo = crypto.randomUUID();
  const expected = `built\nsecret${photo}\n`;
  const on = (name: string, script: string) => servers.on(name, `cd; exec 2>&1\n${script}`);
  const poll = (name: string, script: string) => expect.poll(() => on(name, script), { interval: 1_000 });

  beforeAll(async () => {
    const storage = parts.use(await tempDir("storage"));
    const ca = new TestCa(storage.path);
    const { host } = serviceAddress({ s3: 443 }, "s3");
    const s3 = parts.use(await startS3Server(storage.join("s3"), ca.issue("s3", { hosts: [host] })));
    s3Address = `${host}:${s3.port}`;
    servers = parts.use(await ReleaseServers.create(["old", "second", "new"], { s3: s3.port }));
    const { site } = servers;
    await copyFile(ca.caFile, site.work.join("disk/s3-ca.crt"));
    await copyFile(findProgram("busybox") ?? "busybox", site.work.join("disk/busybox"));
    fourCommands = blockWith("install.sh", "../README").replaceAll("https://keelson.example.com", site.url);
    await Promise.all([site.release(["--arch=amd64", "examples", ...PACKAGES]), servers.boot("old", "bookworm")]);
  }, scaled(1_200_000));
  afterAll(() => parts.disposeAsync());
  keepEvidenceOfFailures("one-server", () => servers);

  it("serves only root after the installation", async () => {
    const [install = ""] = fourCommands.split("\n");
    expect(await on("old", install)).not.toContain("local user");
    expect(await on("old", LIST_WAYS_IN)).toBe("");
    await on(
      "old",
      `key=/etc/apt/keyrings/keelson.asc; cp $key installed.asc; echo outdated >$key
      dpkg-reconfigure keelson-node; cmp $key installed.asc`,
    );
    expect(await on("old", "etcdctl endpoint health --cluster; locksmithctl status")).toContain("Available: 1");
    expect(await on("old", "etcdctl put mine 1; ! osctl cluster init; etcdctl del mine")).toContain("has keys");
  });

  it("ignores an etcd that a user runs on the usual port", async () => {
    const ofUser = "etcdctl --endpoints=127.0.0.1:2379";
    await on(
      "old",
      `systemctl stop fleetd etcd
      systemd-run --unit=impostor --uid=nobody --property=RuntimeDirectory=impostor etcd --data-dir=/run/impostor/data
      until ${ofUser} endpoint health; do sleep 0.2; done
      systemctl start fleetd`,
    );
    await poll("old", "etcdctl get --prefix --keys-only /").toContain("/machines/");
    expect(await on("old", `${ofUser} get --prefix --keys-only /; systemctl stop impostor`)).toBe("");
  });

  it("runs an application after the four commands of the README", async () => {
    await on("old", fourCommands);
    await poll("old", "curl -fsS -m 5 http://127.0.0.1:8080/").toBe("Hello from Keelson\n");
  });

  it("admits a further server with the install script and osctl join, and removes it again", async () => {
    const [install] = fourCommands.split("\n");
    await on("old", "cp join.token /disk");
    await servers.boot("second", "bookworm");
    await on("second", `${install}\nosctl join /disk/join.token`);
    await poll("second", "fleetctl list-machines --no-legend | wc -l").toBe("2\n");
    await poll("second", "curl -fsS -m 5 http://127.0.0.1:8080/").toBe("Hello from Keelson\n");
    await on("old", "osctl cluster remove second");
    await servers.destroy("second");
    await poll("old", "fleetctl list-machines --no-legend | wc -l").toBe("1\n");
  });

  it("keeps the name and the log of a destroyed service from the credential of another project", async () => {
    // Both files define the service blog-db-main.
    for (const [project, name] of [
      ["blog-db", "main"],
      ["blog", "db-main"],
    ] as const) {
      const command = ["busybox", "sh", "-c", `echo "written by ${project}."; exec busybox httpd -f -p 80`];
      const services = { [name]: { image: "busybox:1", command, stop_signal: "SIGKILL" } };
      await on("old", `echo '${JSON.stringify({ name: project, services })}' >${project}.yaml`);
    }
    await on(
      "old",
      "osctl user add ci --project blog >ci; fleetctl deploy blog-db.yaml; fleetctl destroy blog-db.yaml",
    );
    const inJob = "env KEELSON_CREDENTIAL=$(cat ci) fleetctl";
    expect(await on("old", `! ${inJob} deploy blog.yaml`)).toContain("belongs to another project");

    await on("old", "fleetctl deploy blog.yaml");
    const listWriters = (fleetctl: string) =>
      `for name in blog-db-main blog-db-main@1; do ${fleetctl} journal --lines=100 $name; done | grep -o 'written by .*' | xargs`;
    await poll("old", listWriters(inJob)).toBe("written by blog. written by blog.\n");
    expect(await on("old", listWriters("fleetctl"))).toContain("written by blog-db.");
    await on("old", "fleetctl destroy blog.yaml");
  });

  it("builds and deploys an application from its source, without a registry", async () => {
    await servers.registry.kill();
    await on(
      "old",
      `fleetctl destroy hello; apt-get -o Dpkg::Options::=--force-confold install -y podman >/dev/null
      # Debian 12's Podman cannot use its default storage driver in a test machine.
      printf '[storage]\\ndriver = "vfs"\\nrunroot = "/run/containers"\\ngraphroot = "/var/lib/containers"\\n' >/etc/containers/storage.conf
      mkdir shop; cd shop; cp /disk/busybox .; echo built >index.html; echo '${DOCKERFILE}' >Dockerfile; echo '${COMPOSE}' >compose.yaml
      printf secret | fleetctl secret set motto
      fleetctl deploy .
      echo ${photo} | fleetctl exec shop-web -- /bin/busybox tee /www/uploads/photo`,
    );
    await poll("old", INSPECT).toBe(expected);
  });

  it("lets a user without root copy a directory in both directions, although the image has no shell", async () => {
    await on(
      "old",
      `osctl user add ann --role admin >/tmp/ann.token; chmod 644 /tmp/ann.token; echo of-the-server >/etc/marker
      ${AS_ANN} sh -ec 'osctl login ann.token; mkdir -p site/deep; head -c 20M /dev/urandom >site/deep/large; ln -s /etc/marker site/link
        fleetctl cp site shop-web:/www; fleetctl cp shop-web:/www/site/. back; diff -r --no-dereference site back'`,
    );
    expect(await on("old", `! ${AS_ANN} fleetctl cp -L shop-web:/www/site/link stolen`)).toContain("no such file");
  });

  it("does not copy over a file that is mounted on its own", async () => {
    expect(await on("old", "! fleetctl cp /etc/marker shop-web:/www/motto")).toContain("is mounted on its own");
    expect(await on("old", "fleetctl exec shop-web -- /bin/busybox cat /www/motto")).toContain("secret");
  });

  it("reports a copy as failed if the container has restarted meanwhile", async () => {
    const restartAndRead = "head -c 1 >/dev/null; fleetctl restart shop-web </dev/null >/dev/null; cat >/dev/null";
    const output = await on("old", `set -o pipefail; ! fleetctl cp shop-web:/www/site - | { ${restartAndRead}; }`);
    expect(output).toContain("the container has stopped during the copy");
  });

  it("forwards a port on loopback for that user, even through a restart", async () => {
    const fetchThrough = "curl -fsS -m 60 http://localhost:18080";
    const output = await on(
      "old",
      `systemd-run -q --unit=forward --property=KillSignal=SIGINT ${AS_ANN} fleetctl port-forward shop-web 18080:80
      until ss -Hltn | grep -q :18080; do systemctl -q is-active forward; sleep 0.2; done
      seq 8 | xargs -P 8 -I N sh -c '${fetchThrough}/site/deep/large | cmp - /tmp/site/deep/large'
      fleetctl restart --recreate shop-web >/dev/null 2>&1
      ${fetchThrough}/index.html
      ss -Hltn sport = :18080 | awk '{ print $4 }' | sort; systemctl stop forward`,
    );
    expect(output).toMatch(/^built\n127.0.0.1:18080\n(?:\[::1\]:18080\n)?$/);
  });

  it("backs up to S3", async () => {
    const configure = backups("--to s3:")
      .replace("s3.example.com", s3Address)
      .replace(" >", " --cacert /disk/s3-ca.crt >");
    await on(
      "old",
      `echo '${backups("# s3.env")}' >s3.env\n${configure}${backups("backup run")}cp prod.backup-key /disk`,
    );
  });

  it("is lost, and a new server brings back the image, the secret and the data with the key file", async () => {
    await servers.destroy("old");
    await servers.boot("new", "bookworm");
    const [install] = fourCommands.split("\n");
    await on("new", `${install}\ncp /disk/prod.backup-key .\n${backups("--single-server")}`);
    await poll("new", INSPECT).toBe(expected);
  });

  it("serves only root after leaving its cluster, even with the settings of a manual setup", async () => {
    await on(
      "new",
      `rm /etc/keelson/private-etcd.env
      printf 'ETCD_%s_CLIENT_URLS=http://127.0.0.1:2379\\n' LISTEN ADVERTISE >>/etc/keelson/etcd.env
      osctl leave --force; systemctl start etcd`,
    );
    expect(await on("new", LIST_WAYS_IN)).toBe("");
  });

  it("keeps an open etcd open in an upgrade, and prints the command that closes it", async () => {
    await on("new", `${blockWith("rm /etc/keelson/private-etcd.env", "reference/security")}etcdctl put kept yes`);
    const said = await on("new", "apt-get install -y -o Dpkg::Use-Pty=0 --reinstall keelson-etcd keelson-fleet");
    expect(said).toContain("every local user can run units as root");
    expect(await on("new", LIST_WAYS_IN)).toMatch(/^etcdctl .*\n127.0.0.1:2379\n127.0.0.1:2380\n$/);
    expect(await on("new", "journalctl -u fleetd")).toContain("every local user can run units as root");

    await on("new", /ln -s .*/.exec(said)?.[0] ?? "false");
    expect(await on("new", `${LIST_WAYS_IN}; etcdctl get kept --print-value-only`)).toBe("yes\n");
  });
});
