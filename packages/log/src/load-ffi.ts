import type * as FfiModule from "node:ffi";

/**
 * Loads `node:ffi` without the warning that it is experimental, which would appear in the output of every command. Returns undefined when this Node
 * does not have it.
 */
export function loadFfi(): typeof FfiModule | undefined {
  const before = Object.getOwnPropertyDescriptor(process, "emitWarning");
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule("node:ffi") as typeof FfiModule | undefined;
  } finally {
    if (before !== undefined) Object.defineProperty(process, "emitWarning", before);
  }
}

/**
 * Returns a function that loads functions of Linux's libc at its first call, with `errno` and `ffi` beside them.
 * @param unsupported creates the error for a Node or a system that lacks them
 */
export function lazyLibc<const Signatures extends FfiModule.FunctionDefinitions>(
  signatures: Signatures,
  unsupported: (reason: string) => Error,
) {
  const open = () => {
    const ffi = loadFfi();
    if (ffi === undefined) throw unsupported(`this Node.js (${process.version}) has no node:ffi`);
    if (process.platform !== "linux") throw unsupported("this system is not Linux");
    const { __errno_location: location } = ffi.dlopen(null, {
      __errno_location: { arguments: [], return: "pointer" },
    }).functions;
    return { ...ffi.dlopen(null, signatures).functions, ffi, errno: () => ffi.getInt32(location()) };
  };
  let loaded: ReturnType<typeof open> | undefined;
  return () => (loaded ??= open());
}
