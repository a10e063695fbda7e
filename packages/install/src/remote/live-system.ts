import { randomUUID } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { run } from "@keelson/host/command";
import { encodeCpio } from "@keelson/image-builder/cpio";
import { quoteShellWord } from "@keelson/types";
import { InstallError } from "../core/errors.ts";
import { ADMIN_PORT, answersWith, formatListener, STOP_LISTENER } from "./admin-port.ts";
import type { Texts } from "./core/network-files.ts";
import { parseSurvey, type Survey } from "./core/survey.ts";
import { reasonOf, runOverSsh, SSH_FAILED, type SshResult, type SshStreams, type SshTarget } from "./ssh.ts";
import { SURVEY_SCRIPT } from "./survey-script.ts";

/** `image/live/files/remote`, and the directory in which it keeps the files that it is sent. */
const PROGRAM = "/run/keelson/live/remote";
export const JOB_DIRECTORY = "/run/keelson/live/job";
const HOST_ALIAS = "keelson-live";
const STATES = ["idle", "running", "done", "failed"] as const;

/** How far the installation in a live system is. */
export type LiveState = (typeof STATES)[number];

/** The connection to a live system has broken. What was begun there goes on. */
export class ConnectionLost extends InstallError {}

/** Makes the keys for one live system in a directory. Returns the last part of its initrd, with its network and its half of the keys. */
export async function personalizeLiveSystem(directory: string, network: Texts, sshPort: number): Promise<Uint8Array> {
  const at = (name: string) => join(directory, name);
  for (const name of ["host", "client"])
    await run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", at(name)]);
  await writeFile(at("known_hosts"), `${HOST_ALIAS} ${await readFile(at("host.pub"), "utf8")}`);
  const folders = new Set(["ssh", "network", ...Object.keys(network).map((name) => dirname(`network/${name}`))]);
  const secret = (name: string, data: Uint8Array) => ({ path: `live/ssh/${name}`, mode: 0o100600, data });
  return encodeCpio([
    ...Array.from(folders, (name) => ({ path: `live/${name}`, mode: 0o040755 })),
    secret("host_key", await readFile(at("host"))),
    secret("authorized_keys", await readFile(at("client.pub"))),
    secret("port.conf", Buffer.from(`Port ${sshPort}\n`)),
    ...Object.entries(network).map(([name, text]) => ({
      path: `live/network/${name}`,
      mode: 0o100644,
      data: Buffer.from(text),
    })),
  ]);
}

/** A live system that {@link personalizeLiveSystem} has prepared. Its methods throw {@link ConnectionLost} if ssh fails. */
export class LiveSystem {
  readonly #target: SshTarget;

  /** It takes the user's way to the server, but neither side trusts any other key than those in `directory`. */
  constructor(target: SshTarget, directory: string) {
    const pathOf = (name: string) => JSON.stringify(join(directory, name).replaceAll("%", "%%"));
    const options = [
      ["User=root", `IdentityFile=${pathOf("client")}`, "IdentitiesOnly=yes", "BatchMode=yes"],
      ["PubkeyAuthentication=yes", "PreferredAuthentications=publickey", "PubkeyAcceptedKeyTypes=ssh-ed25519"],
      [`HostKeyAlias=${HOST_ALIAS}`, `UserKnownHostsFile=${pathOf("known_hosts")}`, "GlobalKnownHostsFile=/dev/null"],
      ["StrictHostKeyChecking=yes", "CheckHostIP=no", "UpdateHostKeys=no", "VerifyHostKeyDNS=no", "LogLevel=ERROR"],
    ];
    this.#target = { ...target, options: [...options.flat(), ...target.options] };
  }

  /** Returns the state of the live system, `other` if an SSH server with another key answers, or undefined if none does. */
  async probe(): Promise<LiveState | "other" | undefined> {
    const { exitCode, stdout, stderr } = await runOverSsh(this.#target, `${PROGRAM} hello`);
    if (exitCode === 0) return STATES.find((state) => state === stdout.trim());
    return stderr.includes("Host key verification failed") ? "other" : undefined;
  }

  async survey(): Promise<Survey> {
    return parseSurvey((await this.#run(SURVEY_SCRIPT)).stdout);
  }

  /** Asks the default gateways whether they are there. */
  async askGateways(): Promise<{ family: number; address: string; answers: boolean }[]> {
    const { stdout } = await this.#require("gateways");
    return Array.from(stdout.matchAll(/^(\d) (\S+) (\w+)$/gm), ([, family, address = "", word]) => ({
      family: Number(family),
      address,
      answers: word === "answers",
    }));
  }

  /** Reports whether this computer reaches the admin port of the server at one of these addresses. */
  async isPortOpen(hosts: readonly string[]): Promise<boolean> {
    const word = randomUUID();
    const result = await this.#run(formatListener(word));
    if (result.exitCode !== 0)
      throw new InstallError(`the live system cannot listen on port ${ADMIN_PORT}: ${reasonOf(result)}`);
    const answers = await Promise.all(hosts.map((host) => answersWith(word, host, this.#target.signal)));
    await this.#run(STOP_LISTENER);
    return answers.includes(true);
  }

  /** Writes files below {@link JOB_DIRECTORY}, which is in memory, and notes the arguments of `osctl install`. */
  async prepare(files: Texts, words: readonly string[]): Promise<void> {
    for (const [name, text] of Object.entries({ ...files, arguments: words.join("\0") }))
      await this.#require(`put ${quoteShellWord(name)}`, { input: [Buffer.from(text)] });
  }

  /**
   * Lets the installer make its own plan, and returns the lines that it prints.
   * @throws {InstallError} with its reason if it refuses
   */
  async check(): Promise<string[]> {
    const { stdout, stderr } = await this.#require("check");
    return `${stderr}\n${stdout}`.split("\n");
  }

  async start(): Promise<void> {
    await this.#require("start");
  }

  /** Passes on the installer's output after its first `skipped` lines, and reports whether it has succeeded. */
  async follow(skipped: number, onLine: (line: string) => void): Promise<boolean> {
    return (await this.#run(`${PROGRAM} follow ${skipped}`, { onLine })).exitCode === 0;
  }

  /** Reboots the server, unless an installation is incomplete. Without a connection, its own timers do that. */
  async leave(): Promise<void> {
    await runOverSsh(this.#target, `${PROGRAM} leave`);
  }

  async #require(command: string, streams?: SshStreams): Promise<SshResult> {
    const result = await this.#run(`${PROGRAM} ${command}`, streams);
    if (result.exitCode !== 0) throw new InstallError(reasonOf(result).replace(/^osctl: /gm, ""));
    return result;
  }

  async #run(script: string, streams?: SshStreams): Promise<SshResult> {
    const result = await runOverSsh(this.#target, script, streams);
    if (result.exitCode === SSH_FAILED) throw new ConnectionLost(reasonOf(result));
    return result;
  }
}
