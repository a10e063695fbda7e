import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { findRejection, parseVerdicts, type Verdict } from "../testing/verdicts.ts";

const verdicts = parseVerdicts(readFileSync(new URL("../../testdata/verdicts.jsonl", import.meta.url), "utf8"));

it("accepts and refuses the same certificates as Go's crypto/x509", () => {
  // The texts that operators search for are the same up to the details.
  const kind = (text: string) =>
    /^$|^x509: (certificate (has expired|specifies|is valid for)|cannot validate)/.exec(text)?.[0];
  const results = verdicts.map((one, i) => ({ line: i + 1, go: one.error, ours: findRejection(one)?.message ?? "" }));
  expect(results.filter(({ go, ours }) => kind(go) !== kind(ours))).toEqual([]);
});

it.each([0, 1, 2])("rejects the valid certificate %i with any byte changed, and cut off at any byte", (index) => {
  const valid = verdicts.filter(({ error }) => error === "")[index] as Verdict;
  const [leaf = "", ...others] = valid.sent;
  const der = Buffer.from(leaf, "base64");
  const wrong = [...der].flatMap((byte, at) =>
    [der.subarray(0, at), der.with(at, byte ^ 0x01), der.with(at, byte ^ 0x80)].flatMap((damaged, how) => {
      const error = findRejection({ ...valid, sent: [Buffer.from(damaged).toString("base64"), ...others] });
      // An error without a code is a defect of the parser.
      return error !== undefined && "code" in error ? [] : [{ at, how, error }];
    }),
  );
  expect(wrong).toEqual([]);
});
