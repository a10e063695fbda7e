import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ROOT } from "./lib.ts";

const PAGES = ["*.md", "docs/**/*.md", "{image,packages,packaging}/*.md", "{packages,apps}/*/*.md"];

/** Returns the links of Markdown files that lead to no file or heading. */
export function findBrokenLinks(): string[] {
  return globSync(PAGES, { cwd: ROOT }).flatMap((page) =>
    [...readProse(page).matchAll(/\]\(([\w./-]*)(?:#([\w-]+))?\)/g)].flatMap(([link, path, anchor]) => {
      const target = path ? join(dirname(page), path) : page;
      const isThere = existsSync(join(ROOT, target)) && (anchor === undefined || readAnchors(target).includes(anchor));
      return isThere ? [] : [`${page}: broken link ${link.slice(1)}`];
    }),
  );
}

/** Returns the pages for users that the table of contents does not list. The site's sidebar would not have them either. */
export function findUnlistedPages(): string[] {
  const contents = readProse("docs/manual.md");
  return globSync("**/*.md", { cwd: join(ROOT, "docs") })
    .filter((page) => !/^(?:internals\/|adr\/|contributing\.md|manual\.md)/.test(page))
    .filter((page) => !contents.includes(`](${page})`))
    .map((page) => `docs/${page}: add it to docs/manual.md`);
}

function readProse(page: string): string {
  return readFileSync(join(ROOT, page), "utf8").replace(/^```.*?^```/gms, "");
}

function readAnchors(page: string): string[] {
  const headings = readProse(page).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((text) => slugify(text));
}

/** Returns the anchor that GitHub gives a heading. */
export function slugify(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}
