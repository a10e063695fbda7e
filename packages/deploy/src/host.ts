import type { QuadletInput } from "@keelson/quadlet";
import { CoreError } from "@keelson/types";

/** What the library needs from the program that uses it. */
export interface DeployHost {
  /** Returns the text of a file, or undefined when it does not exist. */
  readFile(path: string): Promise<string | undefined>;
  /** Returns the Quadlet files in a directory, such as `web.container`, and their drop-ins. */
  quadletFiles(directory: string): Promise<readonly QuadletInput[]>;
  /** Shows a warning to the user. */
  warn(message: string): void;
  /** Cancels requests to registries. */
  readonly signal: AbortSignal;
}

/** The files cannot be deployed. The message is meant for the user, and contains one line for each problem. */
export class DeployError extends CoreError<"ERR_DEPLOY"> {
  readonly code = "ERR_DEPLOY";
}

type Problems = Readonly<Record<"warnings" | "risks" | "errors", Iterable<string>>>;

/**
 * Shows the warnings of some files in the order of their lines, except for the advice that was already `given`. Risks
 * come last, where they are not overlooked.
 *
 * @throws DeployError with all their errors
 */
export function reportProblems(host: DeployHost, files: readonly Problems[], given?: ReadonlySet<string>): void {
  const collect = (kind: keyof Problems) =>
    [...new Set(files.flatMap((file) => [...file[kind]]))].sort(new Intl.Collator("en", { numeric: true }).compare);
  const risks = collect("risks");
  const advice = collect("warnings").filter((warning) => !risks.includes(warning) && !given?.has(warning));
  for (const warning of [...advice, ...risks]) host.warn(warning);
  const errors = collect("errors");
  if (errors.length > 0) throw new DeployError(errors.join("\n"));
}
