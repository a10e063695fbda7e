import type { LogLine, Output } from "@keelson/admin-client/calls";
import { ApiError } from "@keelson/fleet";
import { run } from "@keelson/host/command";
import { linesOf } from "@keelson/host/lines";
import { asRoot, outputAsRoot, outputOf } from "@keelson/host/stream-command";
import { Trial } from "@keelson/ignition/trial";
import { isJsonObject, parseJsonObject } from "@keelson/types";
import { isEtcdUnit, readEtcdUnit } from "../etcd-unit.ts";
import { systemctl } from "../system.ts";
import type { Call, Handlers } from "./call.ts";
import { requireOs } from "./inspect.ts";

/** The calls that run a program, and answer with its output. */
export const COMMANDS: Handlers<"logs" | "boots" | "exec" | "read" | "list" | "apply" | "trial"> = {
  async *logs({ signal }, { unit: given, lines: count, ageMs, grep, boot, follow }) {
    // The journal knows a unit by its id, which differs in the Debian package.
    const unit = isEtcdUnit(given ?? "") ? (await readEtcdUnit()).id : given;
    const sinceS = ageMs === undefined ? undefined : (Date.now() - ageMs) / 1_000;
    const argv = [
      ["--output=json", "--all", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_COMM", `--lines=${count}`],
      boot === undefined ? [] : [`--boot=${boot}`],
      // --dmesg would leave out earlier boots.
      unit === undefined ? [] : [unit === "kernel" ? "_TRANSPORT=kernel" : `--unit=${unit}`],
      sinceS === undefined ? [] : [`--since=@${Math.max(0, Math.floor(sinceS))}`],
      grep === undefined ? [] : [`--grep=${grep}`],
      follow ? ["--follow"] : [],
    ];
    const lines = logLines(outputOf(["journalctl", ...argv.flat()], { signal }));
    yield* unit === undefined || unit === "kernel" ? lines : ofKnownUnit(lines, unit);
  },

  async boots({ signal }) {
    const { stdout } = await run(["journalctl", "--list-boots", "--output=json"], { signal, maxOutputBytes: 8 << 20 });
    const boots: unknown[] = JSON.parse(stdout || "[]");
    return boots.filter(isJsonObject).map((boot) => ({
      offset: Number(boot["index"]),
      id: String(boot["boot_id"]),
      firstMs: Number(boot["first_entry"]) / 1_000,
      lastMs: Number(boot["last_entry"]) / 1_000,
    }));
  },

  exec: (call, { argv }) => whileCalled(call, argv),
  read: (call, { path }) => whileCalled(call, ["cat", "--", path]),
  list: (call, { path }) => whileCalled(call, ["ls", "-lAH", "--time-style=long-iso", "--", path]),

  apply({ input, who, signal }, { mode, hasFile, trialId, trialMs }) {
    requireOs("osctl apply");
    const flag = { change: "--yes", "dry-run": "--dry-run", check: "--check" }[mode];
    const trial = trialId === undefined ? [] : [`--try=${trialMs}ms`, `--trial-id=${trialId}`];
    // It goes on without its caller, since it may restart the network or fleetd.
    const argv = ["osctl", "apply", "--local", flag, ...trial, ...(hasFile ? ["-"] : [])];
    return encoded(outputOf(asRoot(`osctl apply by ${who?.name}`, argv), { input, signal }));
  },

  async trial(_, request) {
    const trial = new Trial();
    const id = request.id ?? trial.run?.id ?? "none";
    await trial.order(request.do, id);
    return { phase: trial.phaseOf(id) };
  },
};

/** Runs a command as a transient unit, which is stopped when the caller has gone. */
function whileCalled({ who, input, signal }: Call, argv: readonly string[]): AsyncGenerator<Output> {
  return encoded(outputAsRoot(`command of ${who?.name}`, argv, { input, signal }));
}

/** Returns the output of a program as the items of a call. */
export async function* encoded(output: ReturnType<typeof outputOf>): AsyncGenerator<Output> {
  for await (const part of output) {
    if ("exitCode" in part) yield part;
    else yield part.isError ? { stderr: part.bytes.toString("base64") } : { stdout: part.bytes.toString("base64") };
  }
}

/** Passes lines on. @throws ApiError 404 if there are none because the machine has never had the unit */
async function* ofKnownUnit(lines: AsyncIterable<LogLine>, unit: string): AsyncGenerator<LogLine> {
  let isEmpty = true;
  try {
    for await (const line of lines) {
      isEmpty = false;
      yield line;
    }
  } catch (error) {
    // journalctl fails for a pattern that matches no unit.
    if (!isEmpty || !(error instanceof ApiError && error.message.includes("filter for units"))) throw error;
  }
  if (!isEmpty || /^(?!not-found$)./m.test(await systemctl("show", "--property=LoadState", "--value", "--", unit)))
    return;
  const { stdout } = await run(["journalctl", "--quiet", "--lines=1", `--unit=${unit}`], { check: false });
  if (stdout === "") throw new ApiError(404, `there is no unit ${unit}`);
}

async function* logLines(output: ReturnType<typeof outputOf>): AsyncGenerator<LogLine> {
  async function* stdout() {
    let errors = "";
    for await (const part of output) {
      if ("bytes" in part && !part.isError) yield part.bytes;
      else if ("bytes" in part) errors = (errors + part.bytes.toString()).slice(-1_000);
      // Without a message, the status 1 means that no line matches.
      else if (part.exitCode !== 0 && errors !== "") throw new ApiError(400, errors.trim());
    }
  }
  for await (const line of linesOf(stdout())) {
    const {
      __REALTIME_TIMESTAMP: at,
      MESSAGE: message,
      SYSLOG_IDENTIFIER: name,
      _COMM: command,
    } = parseJsonObject(line) ?? {};
    if (at !== undefined)
      yield { atMs: Number(at) / 1_000, program: fieldText(name ?? command), text: fieldText(message) };
  }
}

/** The journal has text with control characters as a list of bytes. */
function fieldText(value: unknown): string {
  if (typeof value === "string") return value;
  return Array.isArray(value) ? Buffer.from(value as number[]).toString() : "";
}
