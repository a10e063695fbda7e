import { getCallSites } from "node:util";
import { formatErrorChain, hexId, type LogFields, type Logger, type LogLevel } from "@keelson/types";
import { destination, type Logger as Pino, pino } from "pino";

/** Receives the lines of a log. */
export interface LogDestination {
  write(line: string): void;
}

export interface LoggerOptions {
  /** Lines below this level are dropped. Default `info`. */
  readonly level?: LogLevel;
  /** Names the program or part of it in each line. */
  readonly component: string;
  /** Destination of the lines. Default: standard error, written synchronously so that a crash loses none. */
  readonly destination?: LogDestination;
  /** Whether lines have the position in the source as `caller` instead of `component`. Takes about 20 µs per line. */
  readonly caller?: boolean;
  /** Prefix each line with the journald priority, such as `<6>`. */
  readonly journaldPriority?: boolean;
}

/** Returns standard output or error as {@link LoggerOptions.destination}. Writes are synchronous, so that a crash loses no line. */
export function standardStream(fd: 1 | 2): LogDestination {
  const open = () => destination({ dest: fd, sync: true });
  let stream = open();
  return {
    write(line: string) {
      try {
        stream.write(line);
      } catch (error) {
        // The old one would keep this line and all later ones in memory.
        stream = open();
        throw error;
      }
    },
  };
}

const PRIORITY: Record<string, number> = { debug: 7, info: 6, warn: 4, error: 3, fatal: 2 };

/**
 * Creates a logger that writes one JSON object per line with the keys `level ts component msg`, similar to etcd's zap output.
 * `ts` is RFC 3339 with milliseconds. Lines that the system cannot write, for example on a full disk, are lost.
 */
export function createLogger(options: LoggerOptions): Logger {
  const sink = options.destination ?? standardStream(2);
  const out = withoutFailures(options.journaldPriority === true ? withPriority(sink) : sink);
  const root = pino(
    {
      level: options.level ?? "info",
      base: null,
      messageKey: "msg",
      timestamp: () => `,"ts":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: (e: unknown) => formatErrorChain(e) },
    },
    out,
  );
  return options.caller === true ? wrap(root, true) : wrap(root.child({ component: options.component }), false);
}

function wrap(p: Pino, withCaller: boolean): Logger {
  const at = (level: "debug" | "info" | "warn" | "error") => (msg: string, fields?: LogFields) => {
    if (withCaller && p.isLevelEnabled(level))
      p[level]({ caller: callerOfLine(), ...stringifyBigints(fields ?? {}) }, msg);
    else if (fields === undefined) p[level](msg);
    else p[level](stringifyBigints(fields), msg);
  };
  return {
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
    child: (fields) => wrap(p.child(stringifyBigints(fields)), withCaller),
  };
}

/** Returns the position of the caller of `info` and the other methods, such as `etcd/member.ts:120`. */
function callerOfLine(): string {
  // The first two frames are this function and the one that writes the line.
  const place = getCallSites(3)[2];
  const parts = (place?.scriptName ?? "")
    .replace(/\?.*/, "")
    .split("/")
    .filter((part) => part !== "src");
  return `${parts.slice(-2).join("/")}:${place?.lineNumber ?? 0}`;
}

/** Converts bigints, which are ids, to hex as etcd does. JSON does not support them. */
function stringifyBigints(fields: LogFields): Record<string, unknown> {
  const out: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(fields)) out[key] = typeof value === "bigint" ? hexId(value) : value;
  return out;
}

/** Keeps errors of the system from the code that logs, which could not handle them. */
function withoutFailures(sink: LogDestination): LogDestination {
  return {
    write(line: string) {
      try {
        sink.write(line);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === undefined) throw error;
      }
    },
  };
}

function withPriority(sink: LogDestination): LogDestination {
  return {
    write(line: string) {
      const level = /"level":"(\w+)"/.exec(line)?.[1] ?? "info";
      sink.write(`<${PRIORITY[level] ?? 6}>${line}`);
    },
  };
}
