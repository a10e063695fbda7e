import { CoreError } from "@keelson/types";

/** A step of a release cannot be done. The message has the reason and a remedy. */
export class ReleaseError extends CoreError<"ERR_RELEASE"> {
  readonly code = "ERR_RELEASE";
}
