import { CoreError } from "@keelson/types";

/** An installation is refused or has failed. The message has the reason and a remedy. */
export class InstallError extends CoreError<"ERR_INSTALL"> {
  readonly code = "ERR_INSTALL";
}
