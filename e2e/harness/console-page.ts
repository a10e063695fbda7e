import { mkdir, writeFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { eventually } from "@keelson/testkit";
import axe from "axe-core";
import type { Tab } from "./browser.ts";
import { ROOT } from "./tools.ts";

/** A machine on the web page. */
export interface Card {
  readonly name: string;
  readonly status: string;
  readonly units: readonly string[];
}

/** Reads the cards of the machines as a person does. */
export const cards = (tab: Tab): Promise<Card[]> =>
  tab.evaluate(`[...document.querySelectorAll(".machine")].map((card) => ({
    name: card.querySelector("h3").innerText,
    status: card.querySelector(".status").innerText,
    units: [...card.querySelectorAll(".unit")].map((unit) => unit.innerText.replace(/\\s+/g, " ")),
  }))`);

/** Presses the button with this accessible name, by the keyboard. */
export async function press(tab: Tab, label: string): Promise<void> {
  const isThere = await tab.evaluate<boolean>(`(() => {
    const button = [...document.querySelectorAll("button")].find((one) => (one.ariaLabel ?? one.innerText) === ${JSON.stringify(label)});
    button?.focus();
    return button !== undefined;
  })()`);
  if (!isThere) throw new Error(`there is no button "${label}"`);
  await tab.press("Enter");
}

/** Returns the accessibility rules that the page breaks, with the elements. */
export async function violations(tab: Tab): Promise<string[]> {
  await tab.evaluate(`${axe.source}; undefined`);
  return await tab.evaluate(
    `axe.run().then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ": " + html)))`,
  );
}

/** Saves the page without the focus, by default below `out/e2e/console`. */
export async function savePicture(
  tab: Tab,
  name: string,
  { width = 1200, height = 1400, scale = 1 } = {},
): Promise<void> {
  const path = resolve(ROOT, "out/e2e/console", `${name}.png`);
  await tab.call("Emulation.setScrollbarsHidden", { hidden: true });
  await tab.resize(width, height, scale);
  await tab.evaluate("document.activeElement.blur(); scrollTo(0, 0)");
  // Units glide for a second.
  await eventually(
    async () =>
      (await tab.evaluate("new Promise(requestAnimationFrame).then(() => document.getAnimations().length)")) === 0,
  );
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, await tab.screenshot());
}
