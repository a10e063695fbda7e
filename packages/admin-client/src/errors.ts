import { CoreError } from "@keelson/types";

/** A machine has refused a call or could not carry it out, or the operator's configuration cannot be used. */
export class AdminError extends CoreError<"ERR_ADMIN"> {
  readonly code = "ERR_ADMIN";
  /** The HTTP status of the answer; 0 without one. */
  readonly status: number;

  constructor(message: string, status = 0, options?: { readonly cause?: unknown }) {
    super(message, { status }, options);
    this.status = status;
  }
}
