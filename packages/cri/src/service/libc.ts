import { loadFfi } from "@keelson/log/system";
import { StateError } from "../errors.ts";

const SIGNATURES = {
  fallocate: { arguments: ["i32", "i32", "i64", "i64"], return: "i32" },
  mknod: { arguments: ["buffer", "u32", "u64"], return: "i32" },
  setns: { arguments: ["i32", "i32"], return: "i32" },
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  connect: { arguments: ["i32", "buffer", "u32"], return: "i32" },
  malloc_trim: { arguments: ["u64"], return: "i32" },
  __errno_location: { arguments: [], return: "pointer" },
} as const;

function open() {
  const ffi = loadFfi();
  if (ffi === undefined) throw new StateError(`this Node.js (${process.version}) has no node:ffi, which crid needs`);
  const { functions } = ffi.dlopen(null, SIGNATURES);
  return { ...functions, errno: () => ffi.getInt32(BigInt(functions.__errno_location() ?? 0)) };
}

let loaded: ReturnType<typeof open> | undefined;

/** Returns the system calls that Node lacks. @throws StateError when this Node cannot call them */
export function libc(): ReturnType<typeof open> {
  loaded ??= open();
  return loaded;
}
