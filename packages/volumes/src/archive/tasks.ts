import type { TaskHandlers } from "../worker/work.ts";
import { exportVolume } from "./export.ts";
import { importVolume } from "./import.ts";

export const ARCHIVE_TASKS: TaskHandlers<"export" | "import"> = { export: exportVolume, import: importVolume };
