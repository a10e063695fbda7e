import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";

const BUNDLE = join(import.meta.dirname, "../../../scripts/bundle.ts");
const RETRIES = `
for (const turn of [1, 2, 3]) {
  try {
    using first = { [Symbol.dispose]: () => console.log("freed", turn) };
    if (turn === 1) throw undefined;
  } catch (error) {
    console.log("caught", turn, error);
  }
  try {
    await using second = { [Symbol.asyncDispose]: async () => console.log("closed", turn) };
    if (turn === 2) throw "refused";
  } catch (error) {
    console.log("caught", turn, error);
  }
}
`;

it("a bundled loop with `using` goes on after an error as its source does", async () => {
  await using app = await tempDir("app");
  await writeFile(app.join("package.json"), JSON.stringify({ type: "module", bin: { retries: "retries.ts" } }));
  await writeFile(app.join("retries.ts"), RETRIES);
  expect(await runProcess(process.execPath, [BUNDLE, app.path])).toMatchObject({ code: 0 });

  const source = await runProcess(process.execPath, [app.join("retries.ts")]);
  const bundle = await runProcess(process.execPath, [app.join("dist/retries.mjs")]);
  expect(source.stdout.match(/caught.*/g)).toEqual(["caught 1 undefined", "caught 2 refused"]);
  expect(bundle.stdout).toBe(source.stdout);
});
