import { appendFile, writeFile } from "node:fs/promises";
import { probeAcceleration } from "@keelson/cluster/qemu";
import { pathExists } from "@keelson/host/optional";
import { blockWith } from "./manual.ts";
import { type Drive, Server, type ServerOptions } from "./server.ts";
import { ShopImages } from "./shop-images.ts";
import { startTpm } from "./tpm.ts";
import { UpdatingSite } from "./updating-site.ts";

export const GUIDE = "guides/system-disk";
/** What a boot from the live system has in its drive. */
export const MEDIUM = "live.iso";
const PSQL = "fleetctl --request-timeout 120 exec db -- psql -U postgres -qAtc";

export interface MirroredServerOptions {
  readonly firmware: ServerOptions["firmware"];
  readonly isEncrypted: boolean;
  /** `m1` is the only server of its cluster. `m2` is a worker, and the server is a container. */
  readonly name: "m1" | "m2";
}

/** A machine with PostgreSQL, whose disks a technician swaps while it is switched off. */
export class MirroredServer implements AsyncDisposable {
  readonly machines: UpdatingSite;
  readonly #options: MirroredServerOptions;
  #running = new AsyncDisposableStack();
  #server: Server | undefined;
  #boots = 0;
  /** The rows whose commits the database has acknowledged. */
  readonly committed: number[] = [];
  #nextRow = 1;

  private constructor(machines: UpdatingSite, options: MirroredServerOptions) {
    this.machines = machines;
    this.#options = options;
  }

  /** Writes the cluster's files and the medium, and starts nothing. */
  static async create(options: MirroredServerOptions): Promise<MirroredServer> {
    await using parts = new AsyncDisposableStack();
    const { name } = options;
    const containers = name === "m1" ? [] : ["m1"];
    const machines = parts.use(await UpdatingSite.create({ flavor: "metal" }, {}, containers));
    const { site, vms, registry, image } = machines;
    machines.names = [...containers, name];
    const addresses = machines.names.map((each) => vms.addressOf(each)).join();
    await machines.describe(
      `osctl cluster create prod --machines ${machines.names.length} --servers 1 --addresses ${addresses}`,
      () => "",
    );
    await appendFile(
      site.work.join(`prod/${name}.bu`),
      blockWith(options.isEncrypted ? "tpm2: true" : "# prod/m1.bu", GUIDE),
    );
    await site.sh(
      `osctl cluster render; osctl image --format iso --from ${image} --config prod/secrets/${name}.ign --output ${MEDIUM}`,
    );
    await ShopImages.pushPostgres(registry);
    for (const each of containers) await site.boot(each);
    parts.move();
    return new MirroredServer(machines, options);
  }

  get server(): Server {
    if (this.#server === undefined) throw new Error("the server has never been switched on");
    return this.#server;
  }

  /** Cuts the power, and builds the server again with these disks, in the order of the boot. It stays switched off. */
  async assemble(serials: readonly string[], chip = "first-tpm"): Promise<Server> {
    const { site, vms, image } = this.machines;
    await this.#running.disposeAsync();
    this.#running = new AsyncDisposableStack();
    const drives = serials.map(
      (serial): Drive => ({ bus: serial === MEDIUM ? "disc" : "sata", file: site.work.join(serial), serial }),
    );
    // A new disk is a little smaller than the old ones.
    for (const { file } of drives)
      if (!(await pathExists(file))) await site.sh(`truncate -s ${this.#boots === 0 ? 5_000 : 4_960}M ${file}`);
    const tpm = this.#options.isEncrypted ? this.#running.use(await startTpm(site.work.join(chip))) : undefined;
    const server = await Server.create({
      name: this.#options.name,
      directory: site.work.join(`boot-${this.#boots++}`),
      acceleration: await probeAcceleration("qemu-system-x86_64", `${image}/vmlinuz`),
      firmware: this.#options.firmware,
      variables: site.work.join(`${chip}.variables`),
      lan: vms.lan,
      drives,
      // Like any server, the emulated CPU gets instructions for AES.
      extra: tpm === undefined ? [] : [...tpm.extra, "-global", "qemu64-x86_64-cpu.aes=on"],
    });
    this.#server = this.#running.use(server);
    site.adopt(server.name, server);
    site.timeline.add("technician", `has put in ${serials.join(", ")}`);
    return server;
  }

  /** Boots with these disks, and waits until the database has every row that was ever committed. */
  async bootWith(serials: readonly string[], chip?: string): Promise<void> {
    await (await this.assemble(serials, chip)).boot();
    await this.expectCommits();
  }

  async deployDatabase(): Promise<void> {
    const { site, registryName } = this.machines;
    const container = [
      `Image=${registryName}/shop/db:17`,
      "Environment=POSTGRES_PASSWORD=secret PGPASSWORD=secret",
      "Volume=rows:/var/lib/postgresql/data",
    ];
    // On a slow host, the emulated machine needs more than the default five minutes to pull and unpack the image.
    const service = "[Service]\nTimeoutStartSec=20min\n";
    await writeFile(site.work.join("db.container"), `[Container]\n${container.join("\n")}\n${service}`);
    if (this.#options.name === "m2") await site.eventually("fleetctl list-machines | grep -qw m2; fleetctl cordon m1");
    await site.sh("fleetctl --request-timeout 120 deploy --no-resolve-image db.container");
    // The server that initializes the database does not listen on TCP.
    await site.eventually(`${PSQL} 'CREATE TABLE IF NOT EXISTS rows (id int PRIMARY KEY, note text)' -h 127.0.0.1`);
    // The image's entrypoint appends to the database's settings without an fsync, and the power is cut soon.
    await site.on(this.#options.name, "sync");
  }

  /** Commits a row. While the kernel gives up on a disk, a slow machine may not answer in time, so the command is repeated. */
  async commit(note = ""): Promise<void> {
    const id = this.#nextRow++;
    await this.machines.site.eventually(`${PSQL} "INSERT INTO rows VALUES (${id}, '${note}') ON CONFLICT DO NOTHING"`);
    this.committed.push(id);
  }

  async readDatabaseStart(): Promise<string> {
    return await this.machines.site.eventually(`${PSQL} 'SELECT pg_postmaster_start_time()'`);
  }

  async listRows(): Promise<number[]> {
    return (await this.machines.site.eventually(`${PSQL} 'SELECT id FROM rows ORDER BY id'`))
      .split("\n")
      .filter(Boolean)
      .map(Number);
  }

  /** Waits for the database, checks that it has lost no commit, and makes another one. */
  async expectCommits(): Promise<void> {
    const rows = await this.listRows();
    if (rows.join() !== this.committed.join())
      throw new Error(`the rows ${this.committed.join()} were committed, but the database has ${rows.join()}`);
    await this.commit();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.machines;
    await this.#running.disposeAsync();
  }
}
