// For @keelson/release and @keelson/install.

export { type BuildInfo, buildInfoOf } from "./build-info.ts";
export { keyOf } from "./cache-key.ts";
export { parseControls } from "./control.ts";
export { KEYRING } from "./debian.ts";
export { compareVersions } from "./debian-version.ts";
export { keepDebs } from "./debs.ts";
export { type ImageDefinition, readDefinition } from "./definition.ts";
export { readEarlier } from "./earlier.ts";
export { GRUB_DIRECTORY, GRUB_MODULES } from "./grub.ts";
export { applyHeld, selectHeld } from "./held.ts";
export { compressInitrd } from "./initramfs.ts";
export { KEYS_DIRECTORY, trustedKeysOf } from "./keys.ts";
export { readLiveDrivers, readLiveParts } from "./live.ts";
export { byStableName, isKernel, type LockedPackage, olderPackages, type PackageLock, toStableName } from "./lock.ts";
export { debianSources, hostSources, type MirrorOptions } from "./mirror.ts";
export { makeDurably } from "./move-durably.ts";
export { fixesBetween, type Located, makeNotes, type ReleaseNotes } from "./notes.ts";
export { type ImageNode, removeTree, stripNode } from "./programs.ts";
export { makeDeltas, setHead } from "./publish.ts";
export { makeDiskOf, readRecipe } from "./recipe.ts";
export { runTool } from "./run-tool.ts";
export { isSourceArchive, keptSource, openSource, packSource, SOURCE_ARCHIVE } from "./source.ts";
export { changeStream, signingKeys } from "./streams.ts";
