// For programs that copy a directory while it is in use, as a takeover from Docker does.
export { escapePattern, isBelow, isWithin, PROJECT_DIRECTORY, VOLUME_DIRECTORY } from "./core/paths.ts";
export { DisturbedError } from "./files/freezer.ts";
export { type Listing, listFiles } from "./files/listing.ts";
export { requireRoom, whileRoom } from "./files/room.ts";
export { copyChanges, preCopy } from "./files/rsync.ts";
export type { Remote, View } from "./files/view.ts";
