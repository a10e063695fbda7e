import { cp, mkdtempDisposable, readFile, stat, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formatBytes } from "../../packages/cli/src/index.ts";
import { readOptional } from "../../packages/host/src/optional.ts";
import { ROOT } from "../lib.ts";
import { type Build, runTool } from "./build.ts";
import { listFiles, putFile } from "./files.ts";
import { arrangeSidebar, type SiteSettings } from "./site-config.ts";
import { collectPages } from "./site-pages.ts";

const GENERATOR = join(ROOT, "tools/site");

/** Headings of the download page, by the folder of their files. */
const DOWNLOADS = {
  images: "Keelson OS",
  "apt/pool": "Debian packages",
  archives: "Archives and the container image",
  npm: "npm packages",
  sbom: "Software bills of materials",
};

/** Builds the manual into the stage, as a static site with search. */
export async function buildSite(build: Build): Promise<void> {
  const { url, version, stage } = build;
  const pages = await collectPages(url);
  pages.set("downloads.md", await formatDownloads(build));
  await installGenerator();
  await using work = await mkdtempDisposable(join(tmpdir(), "keelson-site-"));
  for (const [path, content] of pages) await putFile(join(work.path, path), content);
  await symlink(join(GENERATOR, "node_modules"), join(work.path, "node_modules"));
  const settings: SiteSettings = { url, version, sidebar: arrangeSidebar(pages) };
  await putFile(
    join(work.path, ".vitepress/config.mts"),
    // The variable keeps Vite from bundling the module, since its esbuild does not understand our tsconfig.json.
    `const source = ${JSON.stringify(import.meta.resolve("./site-config.ts"))};
const { configureSite } = await import(source);
export default configureSite(${JSON.stringify(settings)});\n`,
  );
  await runTool([process.execPath, "node_modules/vitepress/bin/vitepress.js", "build"], work.path);
  await cp(join(work.path, ".vitepress/dist"), stage, { recursive: true });
}

/** Installs VitePress at the first release, and when its lock file has changed. */
async function installGenerator(): Promise<void> {
  const lock = await readFile(join(GENERATOR, "package-lock.json"), "utf8");
  const stamp = join(GENERATOR, "node_modules/.keelson-stamp");
  if ((await readOptional(stamp)) === lock) return;
  await runTool(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"], GENERATOR);
  await putFile(stamp, lock);
}

/** Lists the files of this version, since a web server may not show directories. */
async function formatDownloads({ url, version, stage, output }: Build): Promise<string> {
  const link = (path: string) => `[\`${path.split(`/${version}/`).at(-1)}\`](${url}/${path})`;
  const lines = [
    "# Downloads\n",
    `These are the files of Keelson ${version}. [Packages](reference/packages.md) explains which ones you need, and how to`,
    `verify them with ${link("SHA256SUMS")}, its signature ${link("SHA256SUMS.asc")} and the public key ${link("keelson.asc")}.`,
  ];
  for (const [folder, heading] of Object.entries(DOWNLOADS)) {
    const sizes = new Map<string, number>();
    for (const root of [stage, output])
      for (const name of await listFiles(join(root, folder, version))) {
        const path = join(folder, version, name);
        sizes.set(path, (await stat(join(root, path))).size);
      }
    if (sizes.size > 0) lines.push(`\n## ${heading}\n`);
    for (const [path, size] of sizes) lines.push(`- ${link(path)} (${formatBytes(size)})`);
  }
  return `${lines.join("\n")}\n`;
}
