import { S3_CREDENTIALS, startS3Server } from "@keelson/testkit";
import type { Snapshot } from "../../src/core/index.ts";
import { startPolicyGateway } from "./gateway.ts";
import type { ResticLab } from "./lab.ts";

/** Adds the location `s3` to a lab. Returns the list to which each request to it is appended. */
export async function startCountedS3(stack: AsyncDisposableStack, lab: ResticLab): Promise<string[]> {
  const requests: string[] = [];
  const s3 = stack.use(await startS3Server(lab.dir.join("s3"), lab.certificate));
  const record = (line: string) => {
    requests.push(line);
    return false;
  };
  const gateway = stack.use(await startPolicyGateway({ port: s3.port, caFile: lab.caFile }, record));
  lab.locations["s3"] = { url: `s3:http://127.0.0.1:${gateway.port}/backups/prod`, variables: S3_CREDENTIALS };
  await lab.run("server", { type: "check-location", location: "s3", mayCreate: true });
  return requests;
}

/** Runs the tasks that the controller assigns for a log volume. The volume is the lab's directory `id`. */
export class LogShipper {
  readonly #lab: ResticLab;
  readonly #id: string;
  readonly #isDirect: boolean;
  last: Snapshot | undefined;

  constructor(lab: ResticLab, id: string, route: "upload" | "direct") {
    this.#lab = lab;
    this.#id = id;
    this.#isDirect = route === "direct";
  }

  /** Runs the tasks of one minute. */
  async ship(): Promise<Snapshot> {
    const type = this.#isDirect ? "open-off-site" : "open-repositories";
    await this.#lab.run("server", { type, repositories: [this.#id], location: "s3" });
    const { snapshots } = await this.#lab.run("server", {
      type: "backup",
      volumes: [{ id: this.#id, path: this.#lab.dir.join(this.#id) }],
      users: [],
      serverId: "server",
      location: this.#isDirect ? "s3" : undefined,
      log: { series: "one", previous: this.last },
    });
    const stored = snapshots?.[this.#id] as Snapshot;
    const added = stored.snapshot === this.last?.snapshot ? [] : [stored.snapshot];
    const lists = [{ repository: this.#id, snapshots: added }];
    if (!this.#isDirect) await this.#lab.run("server", { type: "upload", location: "s3", lists });
    this.last = stored;
    return stored;
  }

  async prune(snapshots: readonly string[]): Promise<void> {
    const keep = [{ repository: this.#id, snapshots }];
    if (!this.#isDirect) await this.#lab.run("server", { type: "prune", keep });
    await this.#lab.run("server", { type: "prune", keep, location: "s3" });
  }
}
