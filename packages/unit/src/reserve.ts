/** An amount of a machine's memory and CPU. */
export interface Resources {
  readonly memoryBytes: number;
  /** 1,000 is one CPU. */
  readonly cpuMillis: number;
}

/** The words of `Reserve=`. */
export interface Reservation extends Partial<Resources> {
  /** As `PORT/PROTOCOL`. */
  readonly ports: readonly string[];
  /** The words that were not understood. */
  readonly invalid: readonly string[];
}

const SIZES = ["", "k", "m", "g", "t"];

/** Parses a size such as `512M`, `1.5GiB` or `2gb`. All are to the base of 1024, as in systemd and Docker. */
export function parseSize(text: string): number | undefined {
  const [, number, unit = ""] = /^(\d{1,15}(?:\.\d+)?) ?(?:([kmgt])i?)?b?$/.exec(text.toLowerCase()) ?? [];
  return number === undefined ? undefined : Math.round(Number(number) * 1024 ** SIZES.indexOf(unit));
}

/** Parses a text such as `memory=512M cpu=0.5 port=53/udp`. Later words override earlier ones. */
export function parseReservation(text: string): Reservation {
  const found: { memoryBytes?: number; cpuMillis?: number; ports: string[]; invalid: string[] } = {
    ports: [],
    invalid: [],
  };
  for (const word of text.match(/[^\s,]+/g) ?? []) {
    const bytes = parseSize(/^memory=(.*)/i.exec(word)?.[1] ?? "");
    const [, cpus, milli] = /^cpus?=(\d{0,6}\.?\d{1,20})(m?)$/i.exec(word) ?? [];
    const [, port, protocol = "tcp"] = /^port=([1-9]\d*)(?:\/(tcp|udp|sctp))?$/.exec(word.toLowerCase()) ?? [];
    if (bytes !== undefined) found.memoryBytes = bytes;
    else if (cpus !== undefined) found.cpuMillis = Math.round(Number(cpus) * (milli === "" ? 1_000 : 1));
    else if (Number(port) <= 65_535) found.ports.push(`${port}/${protocol}`);
    else found.invalid.push(word);
  }
  return found;
}
