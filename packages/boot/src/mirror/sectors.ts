import type { SectorDevice } from "../bootlog.ts";
import { BootStateError } from "../core/errors.ts";
import { mergeBootlogs } from "../core/mirror.ts";

/** The bootlog of a mirror. It is written to both disks, and works as long as one of them does. */
export class MirroredSectors implements SectorDevice {
  readonly #devices: readonly SectorDevice[];

  constructor(devices: readonly SectorDevice[]) {
    this.#devices = devices;
  }

  async read(): Promise<Uint8Array> {
    const copies = await this.#onEach("read", (device) => device.read());
    return copies.reduce(mergeBootlogs);
  }

  async writeSector(sector: number, data: Uint8Array): Promise<void> {
    await this.#onEach("written", (device) => device.writeSector(sector, data));
  }

  async #onEach<T>(verb: string, work: (device: SectorDevice) => Promise<T>): Promise<T[]> {
    const results = await Promise.allSettled(this.#devices.map(work));
    const values = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
    if (values.length > 0) return values;
    const cause: unknown = results.find((result) => result.status === "rejected")?.reason;
    throw new BootStateError(`the bootlog cannot be ${verb} on any disk of the mirror`, {}, { cause });
  }
}
