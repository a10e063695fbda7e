// Both ends of `fleetctl cp`. The same code runs on the user's computer and in the root of a container, so it needs neither Linux nor a program.
export { CopyError, nameSource } from "./names.ts";
export { packFiles } from "./pack.ts";
export { type Owner, unpackFiles } from "./unpack.ts";
