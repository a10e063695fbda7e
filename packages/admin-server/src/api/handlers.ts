import type { CallName } from "@keelson/admin-client/calls";
import type { Handlers } from "./call.ts";
import { CLUSTER } from "./cluster.ts";
import { COMMANDS } from "./commands.ts";
import { CONTROL } from "./control.ts";
import { DEBUG } from "./debug.ts";
import { INSPECT } from "./inspect.ts";
import { JOINING } from "./joining.ts";
import { MIRROR } from "./mirror.ts";
import { MOVING } from "./moving.ts";
import { NETWORK } from "./network.ts";
import { RECOVER } from "./recover.ts";
import { RELAY } from "./relay.ts";
import { VOLUMES } from "./volumes.ts";

/** The handler of each call of the admin API. */
export const HANDLERS: Handlers<CallName> = {
  ...JOINING,
  ...MIRROR,
  ...MOVING,
  ...CLUSTER,
  ...RELAY,
  ...INSPECT,
  ...NETWORK,
  ...CONTROL,
  ...COMMANDS,
  ...DEBUG,
  ...RECOVER,
  ...VOLUMES,
};
