import { UnsupportedError } from "./errors.ts";

export const AF_UNIX = 1;
/** Length of `sun_path` in `struct sockaddr_un`. */
const PATH_MAX_BYTES = 108;

/** Encodes a `struct sockaddr_un` without padding: a path, or the name of an abstract socket after `@`. @throws UnsupportedError */
export function socketAddress(to: string): Buffer {
  const isAbstract = to.startsWith("@");
  if (!isAbstract && !to.startsWith("/")) {
    throw new UnsupportedError(`${to} is neither an absolute path nor an abstract socket (@NAME)`);
  }
  const path = Buffer.from(isAbstract ? `\0${to.slice(1)}` : `${to}\0`);
  if (path.length > PATH_MAX_BYTES) throw new UnsupportedError(`the socket address ${to} is too long`);
  const family = Buffer.alloc(2);
  new Uint16Array(family.buffer, family.byteOffset, 1)[0] = AF_UNIX;
  return Buffer.concat([family, path]);
}
