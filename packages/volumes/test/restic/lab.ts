import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { ALL_RIGHTS, ApiError } from "@keelson/fleet";
import { run } from "@keelson/host/command";
import { type TempDir, TestCa, type TestCertificate, tempDir } from "@keelson/testkit";
import { silentLogger } from "@keelson/types";
import type { Location, Task, TaskResult } from "../../src/core/index.ts";
import type { DataRequest } from "../../src/data-request.ts";
import { FILE_TASKS } from "../../src/files/tasks.ts";
import type { VolumeCluster } from "../../src/port.ts";
import { collectSecrets } from "../../src/restic/secrets.ts";
import { serveRepository } from "../../src/restic/serve.ts";
import { RESTIC_TASKS } from "../../src/restic/tasks.ts";
import { SESSION_TASKS } from "../../src/session/tasks.ts";
import type { Work } from "../../src/worker/work.ts";

const HANDLERS = { ...RESTIC_TASKS, ...FILE_TASKS, ...SESSION_TASKS };
type ResticTask = Extract<Task, { type: keyof typeof HANDLERS }>;

/** The machines `server` and `worker` in one process and one directory. Only the server has secrets. */
export class ResticLab implements AsyncDisposable {
  backupKey: string = randomBytes(32).toString("hex");
  readonly locations: Record<string, Location> = {};
  readonly dir: TempDir;
  readonly caFile: string;
  /** Valid for 127.0.0.1. */
  readonly certificate: TestCertificate;
  readonly #server: Server = createServer((raw, response) => this.#serve(raw, response));
  readonly #assignments: DataRequest["assignment"][] = [];

  private constructor(dir: TempDir) {
    const ca = new TestCa(dir.path);
    this.dir = dir;
    this.caFile = ca.caFile;
    this.certificate = ca.issue("machine", { hosts: ["127.0.0.1"] });
  }

  static async start(): Promise<ResticLab> {
    const lab = new ResticLab(await tempDir("restic"));
    const identity =
      (await readFile(lab.certificate.certFile, "utf8")) + (await readFile(lab.certificate.keyFile, "utf8"));
    await writeFile(lab.dir.join("identity.pem"), identity);
    lab.#server.setSecureContext({ cert: identity, key: identity });
    await once(lab.#server.listen(0, "127.0.0.1"), "listening");
    return lab;
  }

  async sh(script: string): Promise<string> {
    return (await run(["bash", "-ec", script], { cwd: this.dir.path, timeoutMs: 120_000 })).stdout;
  }

  /** Gives a task to the worker, and returns the URL under which the server answers it. */
  assign(task: Task, signal: AbortSignal = new AbortController().signal): string {
    const id = String(this.#assignments.length);
    this.#assignments.push({ id, operation: "op", machineId: "worker", task, signal });
    return `https://127.0.0.1:${(this.#server.address() as AddressInfo).port}/${id}`;
  }

  async run(machineId: "server" | "worker", task: ResticTask, more: Partial<Work> = {}): Promise<TaskResult> {
    await using runtime = await mkdtempDisposable(this.dir.join("run-"));
    return await HANDLERS[task.type](task as never, {
      assignment: { id: "task", operation: "op", machineId, task },
      ...this.#describeDirectories(),
      runtimeDirectory: runtime.path,
      peers: { server: { name: "m1", url: this.assign(task) } },
      tls: { identityFile: this.dir.join("identity.pem"), caFile: this.caFile },
      secrets: await collectSecrets(task, this.#describeCluster(machineId)),
      signal: new AbortController().signal,
      report() {},
      ...more,
    });
  }

  #describeDirectories() {
    return { repositoryDirectory: this.dir.join("backups"), operationDirectory: this.dir.join("operation") };
  }

  #describeCluster(machineId: string): VolumeCluster {
    const reveal = async <T>(secret: T | undefined) => {
      if (machineId !== "server" || secret === undefined) throw new Error("this machine does not have the secret");
      return secret;
    };
    return {
      machineId,
      logger: silentLogger,
      findAssignment: async (id) => this.#assignments[Number(id)],
      findMachine: () => undefined,
      readBackupKey: () => reveal(this.backupKey),
      readLocation: (id) => reveal(this.locations[id]),
      readClusterKeys: () => reveal("the cluster's keys"),
    };
  }

  #serve(raw: IncomingMessage, response: ServerResponse): void {
    const [, id, path = ""] = /^\/(\d+)\/restic\/(.*?)\/?$/.exec(raw.url ?? "") ?? [];
    const assignment = this.#assignments[Number(id)] as DataRequest["assignment"];
    const request = {
      method: raw.method ?? "",
      query: new URLSearchParams(),
      raw,
      response,
      signal: assignment.signal,
      rights: ALL_RIGHTS,
    };
    const cluster = this.#describeCluster("server");
    serveRepository({ request, path, assignment, cluster, runtimeDirectory: "", ...this.#describeDirectories() }).catch(
      (error: unknown) => response.writeHead(error instanceof ApiError ? error.status : 500).end(),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await this.#server[Symbol.asyncDispose]();
    await this.dir[Symbol.asyncDispose]();
  }
}
