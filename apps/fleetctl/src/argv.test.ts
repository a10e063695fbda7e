import { expect, it } from "vitest";
import { modernize } from "./argv.ts";

it.each([
  ["list-machines -no-legend -l -fields machine", "list-machines --no-legend -l --fields machine"],
  ["start -block-attempts 20 x.service", "start --block-attempts 20 x.service"],
  ["list-units -fields=unit,active -full", "list-units --fields=unit,active --full"],
  ["journal --f x", "journal -f x"],
  ["list-units --l", "list-units -l"],
  ["list-units -o json", "list-units -o json"],
  ["list-units -o=json", "list-units -o=json"],
  ["list-units -ojson", "list-units -ojson"],
  ["journal -output=cat x", "journal --output=cat x"],
  ["cat -- -no-legend", "cat -- -no-legend"],
  ["logs -ft -n 5", "logs -ft -n 5"],
  ["ps -q", "ps -q"],
  ["--version", "--version"],
])("%s -> %s", (given, want) => {
  expect(modernize(given.split(" ")).join(" ")).toBe(want);
});

it.each(["", "-- "])("leaves the command of exec alone, with %j", (mark) => {
  expect(modernize(`--endpoint x exec -it -u ann web ${mark}ls -la -- a`.split(" ")).join(" ")).toBe(
    "--endpoint x exec -it -u ann web -- ls -la -- a",
  );
});

it("leaves the command of backup exec alone", () => {
  expect(modernize("backup exec --at today db pg_dump -t orders".split(" ")).join(" ")).toBe(
    "backup exec --at today db -- pg_dump -t orders",
  );
});
