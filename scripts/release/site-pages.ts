import { readFile } from "node:fs/promises";
import { dirname, extname, join, relative } from "node:path";
import { ROOT } from "../lib.ts";
import { listTracked } from "./files.ts";

/** The address that the manual writes in place of the real one. */
const PLACEHOLDER = /(?:https:\/\/)?keelson\.example\.com/g;
/** Matches a passage that only readers of the repository need, such as the explanation of that address. */
const NOT_ON_SITE = /<!-- not on the site -->.*?<!-- end -->/gs;
const PICTURE = /\.(?:png|jpe?g|gif|svg)$/;
/** Matches code, which stays as it is, a comment, which is dropped, or the path of a relative link. */
const CODE_OR_LINK = /^ *```.*?^ *```|`[^`\n]*`|<!--.*?-->|(?<=\]\()([\w@./-]+)(?=[#)])/gms;
const LANGUAGES: Readonly<Record<string, string>> = {
  ".bu": "yaml",
  ".container": "ini",
  ".json": "json",
  ".mjs": "js",
  ".service": "ini",
  ".ts": "ts",
  ".yaml": "yaml",
  ".yml": "yaml",
};

/**
 * Returns the sources of the site by their paths: the README, the manual, and everything in the repository that they link to, directly or not.
 * A linked source file becomes a page that shows it, and a linked folder becomes a list.
 */
export async function collectPages(url: string): Promise<Map<string, string | Buffer>> {
  const tracked = await listTracked(".");
  const pages = new Map<string, string | Buffer>();
  // The loop also visits the paths that it adds.
  const paths = new Set(["README.md", "CHANGELOG.md", ...tracked.filter((file) => /^docs\/.*\.md$/.test(file))]);
  for (const path of paths) {
    if (PICTURE.test(path)) {
      pages.set(placeInSite(path), await readFile(join(ROOT, path)));
      continue;
    }
    const text = tracked.includes(path) ? await readAsPage(path) : listFolder(path, tracked);
    const linked = text.replace(CODE_OR_LINK, (match, link: string | undefined) => {
      if (link === undefined) return match.startsWith("<!--") ? "" : match;
      const target = join(dirname(path), link).replace(/\/$/, "");
      if (!tracked.some((file) => `${file}/`.startsWith(`${target}/`)))
        throw new Error(`${path} links to ${link}, which is not in git`);
      paths.add(target);
      return `/${placeInSite(target)}`;
    });
    pages.set(placeInSite(path), linked.replaceAll(PLACEHOLDER, url));
  }
  return pages;
}

/** Returns the path in the site for a path in the repository. */
function placeInSite(path: string): string {
  if (path === "README.md") return "index.md";
  if (path.endsWith(".md") || PICTURE.test(path))
    return path.startsWith("docs/") ? relative("docs", path) : `source/${path}`;
  // Web servers hide names that begin with a dot, and some choose a handler by any extension in a name.
  return `source/${path.replaceAll(".", "-")}.md`;
}

async function readAsPage(path: string): Promise<string> {
  const text = await readFile(join(ROOT, path), "utf8");
  if (path.endsWith(".md")) return text.replace(NOT_ON_SITE, "");
  const fence = "`".repeat(8);
  return `---\nsearch: false\n---\n# ${path}\n\n${fence}${LANGUAGES[extname(path)] ?? "text"}\n${text.trimEnd()}\n${fence}\n`;
}

/** Lists all files of an example. In other folders it links only the documents, so that the site does not grow to the whole source tree. */
function listFolder(folder: string, tracked: readonly string[]): string {
  const files = tracked.filter((file) => file.startsWith(`${folder}/`));
  const shown = files.filter(
    (file) => file.startsWith("examples/") || (file.endsWith(".md") && !file.includes("/test")),
  );
  const items =
    shown.length > 0
      ? shown.map((file) => `- [${relative(folder, file)}](${relative(dirname(folder), file)})`)
      : files.map((file) => `- \`${relative(folder, file)}\``);
  return `---\nsearch: false\n---\n# ${folder}\n\n${items.join("\n")}\n`;
}
