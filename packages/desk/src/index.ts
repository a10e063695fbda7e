export type * from "./calls.ts";
export { Desk } from "./desk.ts";
export { DeskError } from "./errors.ts";
export { type Greeted, greet } from "./greet.ts";
export { isPassing, isUnknownCall, Line } from "./line.ts";
export { logInByRecovery, logInByToken, signAdmin } from "./login.ts";
export type { Environment } from "./places.ts";
export { Profile } from "./profile.ts";
export { isSameAddress, serverEndpoints, withGiven } from "./routes.ts";
