import fc from "fast-check";
import { expect, it } from "vitest";
import { formatToken, parseToken, type Token } from "./token.ts";

const CA = "a".repeat(42).concat("_");
const SECRET = "s3cr-t_".repeat(4).slice(0, 22);
const TEXT = `keelson1.0badcafe.${SECRET}.${CA}@10.0.0.11,m2.example:7000,[fd00::12]`;
const TOKEN: Token = {
  id: "0badcafe",
  secret: SECRET,
  ca: CA,
  servers: [
    { host: "10.0.0.11", port: 49153 },
    { host: "m2.example", port: 7000 },
    { host: "fd00::12", port: 49153 },
  ],
};

it("formats a token and parses it again", () => {
  expect(formatToken(TOKEN)).toBe(TEXT);
  expect(parseToken(TEXT)).toEqual(TOKEN);
  const first = `keelson1.first.${SECRET}.${CA}`;
  expect(formatToken(parseToken(first))).toBe(first);
});

it.each([
  ["with the variable's name", `KEELSON_JOIN=${TEXT}`],
  ["as a line of a shell script", `export KEELSON_JOIN="${TEXT}"\n`],
  ["from a Windows editor", `\uFEFF'${TEXT}'\r\n`],
  ["with spaces after the commas", TEXT.replaceAll(",", ", ")],
  ["with IPv6 without brackets", TEXT.replace("[fd00::12]", "fd00::12")],
])("parses a token %s", (_title, text) => expect(parseToken(text)).toEqual(TOKEN));

it.each([
  ["", "it must begin with keelson1.; osctl token prints one"],
  [`keelson2.0badcafe.${SECRET}`, "it is of a newer version (keelson2); update this machine first"],
  [TEXT.slice(0, 60), "a part of it is missing or damaged; copy the whole line that osctl token has printed"],
  [`${TEXT}:70000`, "address 3 after the @ is damaged; write 10.0.0.11, [fd00::11]:49153 or a name"],
  [`${TEXT},${TEXT}`, "address 4 after the @ is damaged; write 10.0.0.11, [fd00::11]:49153 or a name"],
])("refuses %j", (text, why) => expect(() => parseToken(text)).toThrow(`this is not a usable token: ${why}`));

it("never prints the secret of a damaged token", () => {
  const damaged = fc.tuple(fc.nat(TEXT.length), fc.string({ maxLength: 4 })).map(([at, text]) => {
    return TEXT.slice(0, at) + text + TEXT.slice(at + 1);
  });
  const messageOf = (text: string) => {
    try {
      parseToken(text);
      return "";
    } catch (error) {
      return String(error);
    }
  };
  fc.assert(fc.property(damaged, (text) => !messageOf(text).includes(SECRET.slice(0, 8))));
});
