import { createReadStream } from "node:fs";
import { formatAgo, tabTable } from "@keelson/cli";
import { SECRET_BYTES_MAX, type SecretDriver, type SecretRecord, SecretStore } from "@keelson/pods";
import { CommandError, type Context } from "../io.ts";
import { each } from "./each.ts";
import { checkFormat, toJson } from "./format.ts";

const textsOf = (verb: string) => ({ command: `secret ${verb}`, words: `secrets to ${verb}, by name or ID` });

/** Options of `rkt secret create`. */
export interface CreateOptions {
  readonly driver: string | undefined;
  /** The second word is the name of a variable of the environment. */
  readonly isVariable: boolean;
  readonly isReplacing: boolean;
  readonly labels: readonly string[];
}

/** `rkt secret create NAME FILE|-`: stores a secret and prints its ID. */
export async function createSecret(
  context: Context,
  words: readonly string[],
  options: CreateOptions,
): Promise<number> {
  const [name, source] = words;
  if (name === undefined || source === undefined || words.length > 2)
    throw new CommandError("give a name and a file, or - for standard input, as in: rkt secret create db-password -");
  const data = options.isVariable ? variable(context, source) : await readSource(source);
  const driver = driverOf(options.driver);
  const id = await new SecretStore().create(name, data, {
    driver,
    labels: Object.fromEntries(options.labels.map(labelOf)),
    isReplacing: options.isReplacing,
  });
  context.io.out(`${id}\n`);
  return 0;
}

function variable(context: Context, name: string): Buffer {
  const value = context.io.environment[name];
  if (value === undefined) throw new CommandError(`--env: there is no variable ${name}`);
  return Buffer.from(value);
}

async function readSource(source: string): Promise<Buffer> {
  // Not /dev/stdin: that cannot be opened when it is a socket, as below sshd.
  const stream = source === "-" ? process.stdin : createReadStream(source);
  try {
    const chunks: Buffer[] = [];
    let size = 0;
    for await (const chunk of stream) {
      chunks.push(chunk as Buffer);
      size += (chunk as Buffer).length;
      if (size > SECRET_BYTES_MAX) throw new Error(`it is longer than ${SECRET_BYTES_MAX} bytes`);
    }
    return Buffer.concat(chunks);
  } catch (cause) {
    const name = source === "-" ? "standard input" : source;
    throw new CommandError(`${name} cannot be read: ${cause instanceof Error ? cause.message : String(cause)}`);
  }
}

function driverOf(text: string | undefined): SecretDriver | undefined {
  if (text === undefined || text === "file" || text === "systemd-creds") return text;
  throw new CommandError(`--driver: ${JSON.stringify(text)} is neither file nor systemd-creds`);
}

function labelOf(text: string): [string, string] {
  const at = text.indexOf("=");
  return at === -1 ? [text, ""] : [text.slice(0, at), text.slice(at + 1)];
}

/** Options of `rkt secret ls`. */
export interface ListSecretsOptions {
  readonly hasLegend: boolean;
  readonly isQuiet: boolean;
  readonly filters: readonly string[];
  readonly format: string;
}

/** `rkt secret ls`, with podman's columns. */
export async function listSecrets(context: Context, options: ListSecretsOptions): Promise<number> {
  const format = checkFormat(options.format);
  const filters = options.filters.map(filterOf);
  const secrets = (await new SecretStore().list()).filter((secret) => filters.every((isMatch) => isMatch(secret)));
  if (format !== undefined) {
    context.io.out(toJson(secrets.map(secretJson), format));
    return 0;
  }
  const ago = (ms: number) => formatAgo(context.io.nowMs() - ms);
  const rows = secrets.map(({ id, name, driver, createdAtMs, updatedAtMs }) =>
    options.isQuiet ? [id] : [id, name, driver, ago(createdAtMs), ago(updatedAtMs)],
  );
  const hasHeader = options.hasLegend && !options.isQuiet;
  context.io.out(tabTable([...(hasHeader ? [["ID", "NAME", "DRIVER", "CREATED", "UPDATED"]] : []), ...rows]));
  return 0;
}

function filterOf(text: string): (secret: SecretRecord) => boolean {
  const [key, value] = text.split(/=(.*)/s);
  if (key === "name" && value !== undefined) return ({ name }) => name.includes(value);
  if (key === "id" && value !== undefined) return ({ id }) => id.startsWith(value);
  throw new CommandError(`--filter: ${JSON.stringify(text)} is neither name=TEXT nor id=TEXT`);
}

/** `rkt secret inspect SECRET…`: prints podman's JSON. */
export async function inspectSecrets(context: Context, words: readonly string[], isShown: boolean): Promise<number> {
  const store = new SecretStore();
  const found: object[] = [];
  const exitCode = await each(context, words, textsOf("inspect"), async (word) => {
    const secret = await store.find(word);
    const content = isShown ? { SecretData: (await store.read(secret)).toString("utf8") } : {};
    found.push({ ...secretJson(secret), ...content });
  });
  context.io.out(`${JSON.stringify(found, null, 4)}\n`);
  return exitCode;
}

/** Returns a secret as podman prints it. */
function secretJson({ id, name, driver, labels, createdAtMs, updatedAtMs }: SecretRecord): object {
  return {
    ID: id,
    CreatedAt: new Date(createdAtMs).toISOString(),
    UpdatedAt: new Date(updatedAtMs).toISOString(),
    Spec: { Name: name, Driver: { Name: driver, Options: {} }, Labels: labels },
  };
}

/** `rkt secret rm SECRET…`: prints the IDs of the removed secrets. */
export async function removeSecrets(context: Context, words: readonly string[], isAll: boolean): Promise<number> {
  const store = new SecretStore();
  if (isAll && words.length > 0) throw new CommandError("--all removes every secret: give no names");
  const ids = isAll ? (await store.list()).map(({ id }) => id) : words;
  if (isAll && ids.length === 0) return 0;
  return await each(context, ids, textsOf("rm"), async (word) => context.io.out(`${await store.remove(word)}\n`));
}
