/** Size of each piece. Adjacent blocks of a table are read into it with one system call. */
export const BLOCK_MEMORY_BYTES: number = 64 * 1024;

/** Memory for the blocks of tables, which is reused when a table has been read. */
export class BlockMemory {
  readonly #free: Uint8Array[] = [];

  take(): Uint8Array {
    return this.#free.pop() ?? new Uint8Array(BLOCK_MEMORY_BYTES);
  }

  release(piece: Uint8Array): void {
    if (piece.length === BLOCK_MEMORY_BYTES) this.#free.push(piece);
  }
}
