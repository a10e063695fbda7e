/** What the image of a machine has. */
export interface ImageContents {
  /** Names of the files in `/usr/bin` and `/usr/sbin`. */
  readonly programs: ReadonlySet<string>;
  /** Names of the system's units and their aliases. */
  readonly units: ReadonlySet<string>;
  /** Names of the units that the image masks. */
  readonly masked?: ReadonlySet<string>;
  /** Names of loadable and built-in kernel modules, with `_` in place of `-`. */
  readonly modules: ReadonlySet<string>;
}

/** Files that a configuration embeds, by path. The text is undefined for links, for content of a server, and for large files. */
export type EmbeddedFiles = ReadonlyMap<string, { readonly node: object; readonly text: string | undefined }>;
