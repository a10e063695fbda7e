// Paths in this folder have one character for each byte, like the names of `TarScanner`, because the name of a file need not be UTF-8.
import { CoreError } from "@keelson/types";

/** A copy cannot be made, or its archive is not acceptable. */
export class CopyError extends CoreError<"ERR_COPY"> {
  readonly code = "ERR_COPY";
}

export const fromText = (text: string): string => Buffer.from(text).toString("latin1");
export const toBytes = (path: string): Buffer => Buffer.from(path, "latin1");

/** Returns a path for a message. Control characters are escaped, since a container may have chosen the name. */
export const quotePath = (path: string): string => JSON.stringify(toBytes(path).toString()).replaceAll(/\p{Cc}/gu, "?");

/** Returns the name that a source has in its archive. It is "." if only the contents of a directory are copied, as for `DIRECTORY/.`. */
export function nameSource(source: string): string {
  const last = source.split("/").findLast((part) => part !== "") ?? ".";
  return last === ".." ? "." : last;
}

/** Turns the error of a system call into one that names the path as the user knows it. */
export function explainFailure(action: string, path: string, error: unknown): unknown {
  if (!(error instanceof Error && "syscall" in error)) return error;
  return new CopyError(`cannot ${action} ${quotePath(path)}: ${/^\w+: ([^,]*)/.exec(error.message)?.[1] ?? "failed"}`);
}
