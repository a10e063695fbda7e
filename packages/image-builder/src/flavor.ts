/** The images of one version, with their `architecture` in streams. `image/flavors/NAME` has how each differs from `vm`. */
export const FLAVORS = { vm: "x86_64", metal: "x86_64-metal", arm64: "aarch64" } as const;
export type Flavor = keyof typeof FLAVORS;
export const FLAVOR_NAMES = Object.keys(FLAVORS) as Flavor[];

/** Returns the name that a file of the flavor `vm` has in another one. */
export function flavored(name: string, flavor: Flavor = "vm"): string {
  return flavor === "vm" ? name : `${name}-${flavor}`;
}

/** What UEFI calls the architectures of Debian. */
export const EFI_NAMES = { amd64: "x64", arm64: "aa64" } as const;
