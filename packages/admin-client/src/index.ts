export type * from "./calls.ts";
export { AdminClient } from "./client.ts";
export { Connection, ignoreUnreachable, isTransient, isUnknownCall, parseResponse } from "./connection.ts";
export { AdminError } from "./errors.ts";
export { type Greeted, greet } from "./greet.ts";
export { logInByRecovery, logInByToken, signAdmin } from "./login.ts";
export type { Environment } from "./places.ts";
export { Profile } from "./profile.ts";
export { isSameAddress, serverEndpoints, withGiven } from "./routes.ts";
