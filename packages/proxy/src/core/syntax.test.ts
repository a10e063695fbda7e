import { AssertionError } from "@keelson/types";
import fc from "fast-check";
import { expect, it } from "vitest";
import { haproxyFiles, haproxyState } from "./haproxy-state.ts";
import { nameFiles } from "./names.ts";
import type { Table } from "./table.ts";
import { tables } from "./testing.ts";

const HOST = { directory: "/run/proxy", threads: 1, hasIpv6: true, takenPorts: [] };

function filesOf(table: Table): string {
  try {
    return [
      ...haproxyFiles(haproxyState(table, { own: "", trusted: "", certificates: {} }, HOST)).values(),
      ...nameFiles(table, "/run/dns").values(),
    ].join("");
  } catch (error) {
    if (error instanceof AssertionError) return "";
    throw error;
  }
}

it("lets no text of a table add a line, a word or a command to a file", () => {
  const separator = fc.constantFrom("\n", "\r", " ", "\t", "#", "\\", '"', "'", ";", "$", "\0", "\u2028", "{", ")");
  const property = fc.property(tables, separator, fc.nat(), (table, char, position) => {
    expect(filesOf(table)).toContain("frontend names");
    // Ids of routes are made from numbers, and a maintenance page is a file of its own, which HAProxy does not parse.
    let count = 0;
    const withTextAt = (wanted: number): Table => {
      count = 0;
      return JSON.parse(JSON.stringify(table), (key, value) =>
        typeof value === "string" && key !== "id" && key !== "page" && count++ === wanted
          ? `${value}${char}injected`
          : value,
      );
    };
    withTextAt(-1);
    expect(filesOf(withTextAt(position % count))).not.toContain("injected");
  });
  fc.assert(property, { numRuns: 300 });
});
