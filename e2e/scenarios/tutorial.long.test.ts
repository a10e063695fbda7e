// Follows the tutorial on Debian servers, and then checks the output that the other pages show. With UPDATE=1 it writes the real output into the pages.
import { globSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { serviceAddress } from "@keelson/cluster";
import { scaled, TestCa } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DebianServers, SERVERS, whyNoServers } from "../harness/debian-servers.ts";
import { keepEvidenceOfFailures } from "../harness/evidence.ts";
import { blockWith, readPage } from "../harness/manual.ts";
import { formatPebbleCommand, whyNoPebble, writePebbleFiles } from "../harness/pebble.ts";
import { must, TestRegistry } from "../harness/registry.ts";
import { ShopImages } from "../harness/shop-images.ts";
import { ROOT } from "../harness/tools.ts";
import { describeShape, type Exchange, formatTranscript, parseTranscript } from "../harness/transcripts.ts";

const reason = whyNoServers() ?? (await whyNoPebble()) ?? (await ShopImages.whyNot());
if (reason !== undefined) process.stdout.write(`skipped: the tutorial: ${reason}\n`);

const IS_UPDATE = process.env["UPDATE"] === "1";
const TUTORIAL = "start/tutorial";
const HOST = "guestbook.example.com";
const [LETS_ENCRYPT, PEBBLE] = ["https://acme-v02.api.letsencrypt.org/directory", "https://10.0.0.1:14000/dir"];
/** The pages with transcripts, apart from the guides to backups and databases, which have tests of their own. The last one changes the cluster. */
const OTHER_PAGES = [
  ...globSync("**/*.md", { cwd: `${ROOT}docs` })
    .map((file) => file.replace(/\.md$/, ""))
    .filter((page) => !/^internals|^guides\/(?:backups|database)|tutorial|troubleshooting-services/.test(page))
    .sort(),
  "../README",
  "operate/troubleshooting-services",
].filter((page) => readPage(page).includes("```console"));

describe.skipIf(reason !== undefined)("the manual", { timeout: scaled(1_500_000) }, () => {
  const parts = new AsyncDisposableStack();
  let servers: DebianServers;
  let mirror: string;
  /** What the commands of the transcripts have really printed, in their order. */
  const history: Exchange[] = [];
  const poll = (script: string) =>
    expect.poll(() => servers.on("m1", script), { interval: 1_000, timeout: scaled(180_000) });

  /** Boots a server with the packages. The group `distribution` tests the install script. */
  async function install(name: string): Promise<void> {
    await servers.install(name, name === "m2" ? "bookworm" : "trixie");
    await servers.on(
      name,
      `mkdir -p /etc/containers; echo 10.0.0.1 ${HOST} >>/etc/hosts
      printf '[[registry]]\\nprefix = "docker.io/library"\\nlocation = "${mirror}"\\ninsecure = true\\n' >/etc/containers/registries.conf`,
    );
    // Podman's storage cannot be on the overlay that holds the files of a test machine.
    await servers.on(name, "mkdir -p /var/lib/containers; mount --bind $(mktemp -dp /disk) /var/lib/containers");
    if (name !== "m1") await servers.copy("join.token", "m1", name);
  }

  async function runScript(block: string): Promise<void> {
    if (block.includes("install.sh")) for (const name of block.match(/\bm\d\b/g) ?? []) await install(name);
    const isOrder = block.includes(LETS_ENCRYPT);
    if (isOrder) {
      await servers.on("m1", `${formatPebbleCommand("/disk")}; echo cacert=/disk/root.crt >.curlrc`);
      await poll("curl -sf --cacert /disk/ca.crt -o /disk/root.crt https://10.0.0.1:15000/roots/0").toBe("");
    }
    await servers.type(
      block
        .replace(/^.*install\.sh.*\n/m, "")
        .replace("apt-get install", "apt-get -o Dpkg::Options::=--force-confold install")
        .replace("https://keelson.example.com", "file:///disk")
        .replace(LETS_ENCRYPT, `${PEBBLE} --acme-ca /disk/ca.crt`),
    );
  }

  /** Runs the commands of a transcript, which must succeed unless they end with `# fails`. Returns the transcript with their output. */
  async function runTranscript(block: string): Promise<string> {
    const exchanges: Exchange[] = [];
    for (const { command, output: shown } of parseTranscript(block)) {
      const script = `${command.endsWith("# fails") ? "! " : ""}{ ${command}\n} </dev/null`;
      const printed = await servers.on("m1", script);
      // The output of a build is Podman's, and too long for the manual.
      const brief = printed.replaceAll(/(: building with .*\n)(?: {2}.*\n)+/g, "$1  ...\n");
      const output = brief.replaceAll(PEBBLE, LETS_ENCRYPT).replaceAll(/ +$/gm, "").trimEnd();
      process.stdout.write(formatTranscript([{ command, output }]));
      if (!IS_UPDATE) expect.soft(describeShape(output), command).toEqual(describeShape(shown));
      exchanges.push({ command, output });
    }
    history.push(...exchanges);
    return formatTranscript(exchanges);
  }

  /** Causes or ends the outage that a page shows. */
  async function signalReplicas(signal: "STOP" | "CONT"): Promise<void> {
    for (const name of SERVERS) await servers.on(name, `systemctl kill --signal ${signal} 'guestbook-web@*'`);
    await poll("fleetctl list-services").toContain(signal === "STOP" ? "0/3" : "3/3");
  }

  async function follow(page: string): Promise<void> {
    let text = "";
    for (const part of readPage(page).split(/(^```\w+\n[\s\S]*?^```)/m)) {
      const [, kind, block = ""] = /^```(\w+)\n(.*)```$/s.exec(part) ?? [];
      if (part.includes("<!-- test: wait for the certificate")) await poll(`curl -sf https://${HOST}/up`).toBe("ok\n");
      if (part.includes("<!-- test: freeze")) await signalReplicas("STOP");
      if (part.includes("<!-- test: thaw")) await signalReplicas("CONT");
      // The first restore test ends some seconds after the first backup.
      if (block.includes("last restore test")) await poll("fleetctl status guestbook-db").toMatch(/restore test \d/);
      if (kind === "sh" && page === TUTORIAL) await runScript(block);
      text += kind === "console" ? `\`\`\`console\n${await runTranscript(block)}\`\`\`` : part;
    }
    if (IS_UPDATE) await writeFile(`${ROOT}docs/${page}.md`, text);
  }

  async function expectGuestbook(): Promise<void> {
    for (const address of ["10.0.0.1", "10.0.0.2", "10.0.0.3"])
      await poll(`curl -sm 20 --resolve ${HOST}:443:${address} https://${HOST}/`).toBe("Guestbook\n- Hello from m1\n");
  }

  beforeAll(async () => {
    const registry = parts.use(await TestRegistry.start());
    const services = { registry: registry.port };
    const { host, port } = serviceAddress(services, "registry");
    mirror = `${host}:${port}`;
    await Promise.all([ShopImages.pushRedis(registry), ShopImages.pushNode(registry)]);
    servers = parts.use(await DebianServers.create(services));
    const { disk } = servers;
    await writePebbleFiles(disk.path, "10.0.0.1", new TestCa(disk.path), { certificateValidityPeriod: 90 * 86_400 });
    await mkdir(disk.join("examples"));
    await must("tar", ["-czf", disk.join("examples/guestbook.tar.gz"), "guestbook"], `${ROOT}examples`);
  }, scaled(1_500_000));
  afterAll(async () => await parts.disposeAsync(), scaled(300_000));
  keepEvidenceOfFailures("tutorial", () => servers);

  it("leads from an empty server to three that serve the guestbook by HTTPS", async () => {
    await follow(TUTORIAL);
    await expectGuestbook();
    // The other pages show a cluster without the warnings about its backups. All servers share /disk.
    await servers.on("m1", blockWith("--to /mnt/backups", "guides/backups").replace("/mnt/backups", "/disk"));
    await servers.on("m1", "fleetctl backup run; fleetctl backup test");
    await servers.on("m1", blockWith("osctl trust recovery prod.recovery\n", "operate/recovery"));
  });

  it("prints no warning and repeats no advice in its second deploy, and shows that advice in a dry run", async () => {
    const [first, second] = history.filter(({ command }) => command.startsWith("fleetctl deploy"));
    expect(first?.output).toMatch(/daily backups.*data reboots/s);
    // Every other line would be a warning or advice.
    const progress =
      /^ {2}\.\.\.$|: (?:building with|upload(?:ing|ed)|revision 2:|unchanged$|waiting|1 of 1 ready)| is (?:not )?ready/;
    expect(second?.output.split("\n").filter((line) => !progress.test(line))).toEqual([]);
    expect(await servers.on("m1", "fleetctl deploy --dry-run guestbook")).toMatch(
      /guestbook-db: unchanged.*daily backups.*data reboots.*no surge replica/s,
    );
  });

  it("moves a floating address away from a machine that is cordoned or cut off", async () => {
    const address = servers.containers.addressOf("m1").replace(/\d+$/, "100");
    const findHolders = async () => {
      const lists = await Promise.all(SERVERS.map((name) => servers.on(name, "ip -brief address")));
      return SERVERS.filter((_, i) => lists[i]?.includes(`${address}/`));
    };
    await servers.on("m1", blockWith("--floating-address", "reference/ingress").replace("10.0.0.100", address));
    await poll("fleetctl ingress").toContain("needs the package keepalived");
    for (const name of SERVERS) await servers.on(name, "apt-get install -y keepalived");
    await poll("fleetctl ingress").not.toContain("keepalived");
    await expect.poll(findHolders).toHaveLength(1);
    const [first = ""] = await findHolders();
    await servers.on("m1", `fleetctl cordon ${first}`);
    await expect.poll(async () => (await findHolders()).map((name) => name === first)).toEqual([false]);
    await servers.on("m1", `fleetctl uncordon ${first}`);
    const [second = ""] = await findHolders();
    const request = `curl -sfm 0.3 --noproxy '*' http://${address}/.fleet/ready`;
    await must("sh", ["-c", `until ${request}; do :; done`], "/");
    // As in a power cut, the machine falls silent without a farewell.
    const signal = (name: string) => servers.on(second, `systemctl kill --signal ${name} fleet-floating-address`);
    await signal("STOP");
    await servers.containers.setCable(second, false);
    const cutMs = performance.now();
    await must("sh", ["-c", `until ${request}; do :; done`], "/");
    process.stdout.write(`the floating address answered again after ${Math.round(performance.now() - cutMs)} ms\n`);
    await servers.containers.setCable(second, true);
    await signal("CONT");
    await expect.poll(findHolders).toHaveLength(1);
    await poll("fleetctl ingress --floating-address off").not.toContain(address);
    await expect.poll(findHolders).toEqual([]);
    await poll("osctl status >/dev/null && fleetctl list-services").toContain("3/3");
  });

  it("has a default-deny firewall that lets the guestbook work, and keeps other hosts out", async () => {
    const network = servers.containers.privateAddressOf("m1").replace(/\d+$/, "0");
    const rules = blockWith("host-firewall", "requirements").replace("10.0.0.0", network);
    for (const name of SERVERS)
      await servers.on(
        name,
        `cat >/etc/nftables.conf <<'END'\n${rules}END\n${blockWith("nft --check", "requirements")}`,
      );
    await expectGuestbook();
    // This connection comes from 10.0.0.1, which the rules do not list. 28 is curl's exit code for a timeout.
    expect(await servers.on("m1", "curl -skm 3 https://10.0.0.2:49153 || echo $?")).toBe("28\n");
  });

  it.each(OTHER_PAGES)("shows real output in %s", async (page) => {
    await follow(page);
    await poll(`curl -s https://${HOST}/`).toContain("Hello from m1");
  });
});
