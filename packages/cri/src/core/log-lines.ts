/** A line that is longer is written in parts, as by containerd. */
export const LINE_BYTES_MAX = 16 * 1024;

const NEWLINE = 10;
const encoder = new TextEncoder();

/** A part of a log, and the number of bytes of output in it. */
export interface LogPart {
  readonly bytes: Uint8Array;
  readonly consumed: number;
}

/**
 * Formats output as lines of kubelet's logs: `TIME STREAM TAG TEXT`. The tag is `F` for the last part of a line, and `P` for the others. An
 * unfinished line is left for the next call, unless the output has ended.
 *
 * @param time in RFC 3339
 */
export function formatLog(output: Uint8Array, stream: string, time: string, hasEnded: boolean): LogPart {
  const lines: { start: number; end: number; isWhole: boolean }[] = [];
  let consumed = 0;
  while (consumed < output.length) {
    const length = output.subarray(consumed, consumed + LINE_BYTES_MAX + 1).indexOf(NEWLINE);
    const rest = output.length - consumed;
    if (length < 0 && rest <= LINE_BYTES_MAX && !hasEnded) break;
    const end = consumed + (length < 0 ? Math.min(rest, LINE_BYTES_MAX) : length);
    lines.push({ start: consumed, end, isWhole: length >= 0 || end === output.length });
    consumed = length < 0 ? end : end + 1;
  }
  const [whole, part] = [encoder.encode(`${time} ${stream} F `), encoder.encode(`${time} ${stream} P `)];
  const bytes = new Uint8Array(lines.reduce((sum, { start, end }) => sum + whole.length + end - start + 1, 0));
  let at = 0;
  for (const { start, end, isWhole } of lines) {
    bytes.set(isWhole ? whole : part, at);
    bytes.set(output.subarray(start, end), at + whole.length);
    at += whole.length + end - start;
    bytes[at++] = NEWLINE;
  }
  return { bytes, consumed };
}
