import type { Calls, Streams } from "@keelson/desk/calls";
import type { Handlers } from "./call.ts";
import { CLUSTER } from "./cluster.ts";
import { COMMANDS } from "./commands.ts";
import { CONTROL } from "./control.ts";
import { INSPECT } from "./inspect.ts";
import { JOINING } from "./joining.ts";
import { MOVING } from "./moving.ts";
import { NETWORK } from "./network.ts";
import { RECOVER } from "./recover.ts";

/** The handler of each call of the desk. */
export const HANDLERS: Handlers<keyof Calls | keyof Streams> = {
  ...JOINING,
  ...MOVING,
  ...CLUSTER,
  ...INSPECT,
  ...NETWORK,
  ...CONTROL,
  ...COMMANDS,
  ...RECOVER,
};
