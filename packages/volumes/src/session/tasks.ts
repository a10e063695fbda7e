import type { TaskHandlers } from "../worker/work.ts";
import { browseSnapshot } from "./browse.ts";
import { browseOldCopy } from "./browse-copy.ts";
import { execInBackup } from "./exec.ts";

export const SESSION_TASKS: TaskHandlers<"exec" | "browse" | "browse-copy"> = {
  exec: execInBackup,
  browse: browseSnapshot,
  "browse-copy": browseOldCopy,
};
