import { deflateSync } from "node:zlib";
import { returnsOrThrows } from "@keelson/oci/testing";
import fc from "fast-check";
import { expect, it } from "vitest";
import { ProtocolError } from "../errors.ts";
import { DICTIONARY, dataFrame, endFrame, frameLength, parseFrame, parseHeaders, pingFrame } from "./spdy-frames.ts";

it("has the dictionary whose checksum the headers of clients name", () => {
  expect(deflateSync("", { dictionary: DICTIONARY }).subarray(2, 6).toString("hex")).toBe("e3c6a7c2");
});

it("reads the frames that it writes", () => {
  const data = new Uint8Array([1, 2, 3]);
  expect(frameLength(dataFrame(5, data))).toBe(11);
  expect([dataFrame(5, data), endFrame(5), pingFrame(9)].map(parseFrame)).toMatchObject([
    { kind: "data", id: 5, data, isLast: false },
    { kind: "data", id: 5, isLast: true },
    { kind: "ping", id: 9 },
  ]);
});

it("refuses any other bytes with its own error", () => {
  const control = fc
    .tuple(fc.nat(9), fc.uint8Array({ minLength: 4 }))
    .map(([type, rest]) => new Uint8Array([0x80, 3, 0, type, ...rest]));
  fc.assert(
    fc.property(fc.oneof(control, fc.uint8Array({ minLength: 8 })), (bytes) => {
      for (const parse of [parseFrame, parseHeaders])
        expect(returnsOrThrows(() => parse(bytes), ProtocolError)).toBe(true);
    }),
  );
});
