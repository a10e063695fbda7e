import { existsSync, globSync, readFileSync } from "node:fs";
import { scaled } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Browser, findBrowser } from "../harness/browser.ts";
import { ReleaseSite, whyNoRelease } from "../harness/release-site.ts";

const found = findBrowser();
const problem = found.ok ? whyNoRelease() : found.reason;
if (problem !== undefined) process.stdout.write(`skipped: the manual as a site: ${problem}\n`);

describe.skipIf(problem !== undefined)("the manual as a site below a path", () => {
  let site: ReleaseSite;
  const read = (file: string) => readFileSync(site.path(file), "utf8");

  beforeAll(async () => {
    site = await ReleaseSite.start();
    await site.release(["manual", "examples", "client"]);
  }, scaled(900_000));
  afterAll(() => site[Symbol.asyncDispose]());

  it("has a file and a heading for every link, also to files outside docs/", () => {
    const pages = globSync("**/*.html", { cwd: site.path() }).filter((page) => !page.startsWith("examples/"));
    expect(pages).toContain("source/SECURITY.html");
    const broken: string[] = [];
    for (const page of pages) {
      for (const [, link = ""] of read(page).matchAll(/<\w+[^<>]* (?:href|src)="([^"]+)"/g)) {
        const { host, pathname, hash } = new URL(link, `${site.url}/${page}`);
        if (host !== new URL(site.url).host) continue;
        const file = decodeURIComponent(pathname).replace(/\/$/, "/index.html").replace(/^\//, "../");
        if (!existsSync(site.path(file)) || (hash !== "" && !read(file).includes(`id="${hash.slice(1)}"`)))
          broken.push(`${page}: ${link}`);
      }
    }
    expect(broken).toEqual([]);
  });

  it("shows its real address in commands", () => {
    expect(read("start/client.html")).toContain(`${site.url}/npm/keelson-client.tgz`);
  });

  it("finds a page by a word in its text, and loads nothing from other hosts", async () => {
    if (!found.ok) throw new Error(found.reason);
    await using browser = await Browser.start(found);
    const tab = await browser.open(`${site.url}/`);
    const search = `(() => {
      const input = document.querySelector("#localsearch-input");
      if (input === null) document.querySelector("#local-search button")?.click();
      else Object.assign(input, { value: "zshrc" }).dispatchEvent(new Event("input"));
      return Array.from(document.querySelectorAll("a.result"), (link) => link.href).join();
    })()`;
    await expect
      .poll(() => tab.evaluate(search), { timeout: scaled(90_000), interval: 500 })
      .toContain(`${site.url}/start/client.html`);
    const loaded = await tab.evaluate<string[]>('performance.getEntriesByType("resource").map(({ name }) => name)');
    expect(loaded.filter((url) => !url.startsWith(site.url))).toEqual([]);
  });
});
