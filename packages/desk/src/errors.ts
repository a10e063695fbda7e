import { CoreError } from "@keelson/types";

/** A machine has refused a call or could not carry it out, or the operator's configuration cannot be used. */
export class DeskError extends CoreError<"ERR_DESK"> {
  readonly code = "ERR_DESK";
  /** The HTTP status of the answer; 0 without one. */
  readonly status: number;

  constructor(message: string, status = 0, options?: { readonly cause?: unknown }) {
    super(message, { status }, options);
    this.status = status;
  }
}
