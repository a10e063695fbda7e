import { LayerError, type TarEntry, TarScanner } from "@keelson/oci";

const BLOCK = 512;
const NOT_A_TAR = "the input is not a tar file. Create one with: tar -C DIRECTORY -cf FILE .";

/**
 * Checks a tar file on its way to GNU tar. By itself, tar accepts a file that was cut between two entries, creates devices, and silently rewrites
 * some paths that lead outside.
 */
export class ArchiveChecker {
  /** The total size of the files so far. */
  sizeBytes = 0;
  /** Whether the archive has an entry for the volume's own directory. */
  hasRoot = false;
  first: TarEntry | undefined;
  readonly #scanner = new TarScanner({ entry: (entry) => this.#checkEntry(entry), data() {}, end() {} });
  readonly #symlinks = new Set<string>();
  #contentLeft = 0;

  /** Checks the next bytes, and returns them without the padding after the end of the archive. @throws Error */
  push(bytes: Uint8Array): Uint8Array {
    let at = 0;
    while (at < bytes.length && !this.#scanner.isAtEnd) {
      const piece = bytes.subarray(at, at + (this.#contentLeft || BLOCK - (this.#scanner.position % BLOCK)));
      if (this.#contentLeft > 0) this.#contentLeft -= piece.length;
      else this.#readHeader(piece);
      at += piece.length;
    }
    if (bytes.subarray(at).some((byte) => byte !== 0))
      throw new Error(
        this.first === undefined
          ? NOT_A_TAR
          : "more data follows the end of the archive: it is damaged, or several archives were joined",
      );
    return bytes.subarray(0, at);
  }

  /** @throws Error unless the archive is complete */
  finish(): void {
    const { isAtEnd, position } = this.#scanner;
    if (this.first === undefined && (isAtEnd || position === 0)) throw new Error("the archive is empty");
    if (position < BLOCK) throw new Error(NOT_A_TAR);
    if (!isAtEnd)
      throw new Error(`the archive is truncated after ${position - this.#contentLeft} bytes. Create or copy it again`);
  }

  #readHeader(piece: Uint8Array): void {
    try {
      this.#scanner.push(piece);
    } catch (error) {
      if (!(error instanceof LayerError)) throw error;
      const { position } = this.#scanner;
      throw new Error(
        position <= BLOCK ? NOT_A_TAR : `the archive cannot be read at byte ${position}: ${error.message}`,
      );
    }
    this.#contentLeft = this.#scanner.skippable;
    if (this.#contentLeft > 0) this.#scanner.skip();
  }

  #checkEntry(entry: TarEntry): void {
    const { kind, name, linkName } = entry;
    const subject = `the entry ${quoteName(name)} of the archive`;
    if (kind === "char" || kind === "block")
      throw new Error(`${subject} is a device node. Create the archive without it`);
    const path = this.#resolve(name, subject);
    if (path === "" && kind !== "directory") throw new Error(`${subject} would replace the volume's own directory`);
    const target =
      kind === "hardlink" ? this.#resolve(linkName, `${subject} is a hard link to ${quoteName(linkName)}, which`) : "";
    if (kind === "symlink" || this.#symlinks.has(target)) this.#symlinks.add(path);
    else if (this.#symlinks.has(path)) throw new Error(`${subject} would overwrite a symbolic link`);
    this.first ??= entry;
    this.hasRoot ||= path === "";
    this.sizeBytes += entry.size;
  }

  /** Returns the normal form of a path inside the volume. */
  #resolve(name: string, subject: string): string {
    const parts = name.split("/").filter((part) => part !== "" && part !== ".");
    if (name.startsWith("/") || parts.includes(".."))
      throw new Error(`${subject} leads outside the volume. Create the archive with: tar -C DIRECTORY -cf FILE .`);
    let path = "";
    for (const part of parts) {
      if (this.#symlinks.has(path))
        throw new Error(
          `${subject} leads through the symbolic link ${quoteName(path)}, and could end outside the volume`,
        );
      path = path === "" ? part : `${path}/${part}`;
    }
    return path;
  }
}

/** The scanner's names have one character for each byte. */
const quoteName = (name: string): string => JSON.stringify(Buffer.from(name.slice(0, 200), "latin1").toString());
