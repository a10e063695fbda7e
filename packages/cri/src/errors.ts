import { CoreError } from "@keelson/types";

/** A sandbox or a container is described in a way that is invalid. Nothing has changed. */
export class ConfigError extends CoreError<"ERR_CRI_CONFIG"> {
  readonly code = "ERR_CRI_CONFIG";
}

/** A container needs a feature that crid lacks. Nothing has changed. */
export class UnsupportedError extends CoreError<"ERR_CRI_UNSUPPORTED"> {
  readonly code = "ERR_CRI_UNSUPPORTED";
}

/** The sandbox, container or image of a call does not exist. */
export class NotFoundError extends CoreError<"ERR_CRI_NOT_FOUND"> {
  readonly code = "ERR_CRI_NOT_FOUND";
}

/** The sandbox, container or machine is not in the state that a call needs. */
export class StateError extends CoreError<"ERR_CRI_STATE"> {
  readonly code = "ERR_CRI_STATE";
}

/** A client of a stream has violated SPDY. */
export class ProtocolError extends CoreError<"ERR_CRI_PROTOCOL"> {
  readonly code = "ERR_CRI_PROTOCOL";
}
