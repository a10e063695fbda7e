import { lazyLibc } from "@keelson/log/system";
import { StateError } from "../errors.ts";

const SIGNATURES = {
  fallocate: { arguments: ["i32", "i32", "i64", "i64"], return: "i32" },
  mknod: { arguments: ["buffer", "u32", "u64"], return: "i32" },
  setns: { arguments: ["i32", "i32"], return: "i32" },
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  connect: { arguments: ["i32", "buffer", "u32"], return: "i32" },
  malloc_trim: { arguments: ["u64"], return: "i32" },
} as const;

/** Returns the system calls that Node lacks. @throws StateError when this Node cannot call them */
export const libc = lazyLibc(SIGNATURES, (reason) => new StateError(`crid cannot run: ${reason}`));
