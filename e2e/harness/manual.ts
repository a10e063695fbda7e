import { appendFileSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { ROOT } from "./tools.ts";

/** The pages about a cluster with mTLS, from its start on Keelson OS. */
const MTLS_PAGES = [
  "start/os",
  "operate/machines",
  "operate/access",
  "operate/certificates",
  "operate/recovery",
  "migrate/to-mtls",
];

/** Returns a page of the manual, such as `start/os`. */
export function readPage(page: string): string {
  const file = posix.join("docs", `${page}.md`);
  // `npm run verify` repeats a part when a page changes that the part has read.
  const pagesRead = process.env["KEELSON_PAGES_READ"];
  if (pagesRead !== undefined) appendFileSync(pagesRead, `${file}\n`);
  return readFileSync(`${ROOT}${file}`, "utf8");
}

/** Returns the blocks of code on a page, without transcripts and diagrams. */
export function readBlocks(page: string): string[] {
  return [...readPage(page).matchAll(/^```(?!console|text)\w+\n([\s\S]*?)^```/gm)].map(([, script = ""]) => script);
}

/** Returns the only block of code on some pages that contains a text. */
export function blockWith(text: string, ...pages: readonly string[]): string {
  const blocks = (pages.length > 0 ? pages : MTLS_PAGES).flatMap(readBlocks);
  const [script, ...others] = blocks.filter((block) => block.includes(text));
  if (script === undefined || others.length > 0) throw new Error(`not one block of the manual contains ${text}`);
  return script;
}
