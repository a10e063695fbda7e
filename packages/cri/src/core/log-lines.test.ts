import fc from "fast-check";
import { expect, it } from "vitest";
import { formatLog, LINE_BYTES_MAX } from "./log-lines.ts";

function format(text: string, hasEnded: boolean): [string, number] {
  const { bytes, consumed } = formatLog(Buffer.from(text, "latin1"), "stdout", "T", hasEnded);
  return [Buffer.from(bytes).toString("latin1"), consumed];
}

it("leaves an unfinished line until the output has ended", () => {
  expect(format("a\n\nb", false)).toEqual(["T stdout F a\nT stdout F \n", 3]);
  expect(format("b", true)).toEqual(["T stdout F b\n", 1]);
});

it("lets kubelet put any output together again, however it arrives", () => {
  const lengths = fc.constantFrom(0, 1, LINE_BYTES_MAX - 1, LINE_BYTES_MAX, LINE_BYTES_MAX + 1, 2 * LINE_BYTES_MAX);
  const line = fc
    .tuple(fc.constantFrom("x", "\xff", "\0", "\r"), lengths)
    .map(([each, count]) => `${each.repeat(count)}\n`);
  fc.assert(
    fc.property(fc.array(line, { maxLength: 5 }), fc.integer({ min: 1000, max: 70_000 }), (lines, step) => {
      const output = lines.join("");
      let [log, offset] = ["", 0];
      for (let end = step; offset < output.length; end += step) {
        const [text, consumed] = format(output.slice(offset, end), false);
        [log, offset] = [log + text, offset + consumed];
      }
      expect(log.split("\n").every((each) => each.length <= "T stdout F ".length + LINE_BYTES_MAX)).toBe(true);
      expect(log.replaceAll(/T stdout P ([^\n]*)\n/g, "$1").replaceAll("T stdout F ", "")).toBe(output);
    }),
  );
});
