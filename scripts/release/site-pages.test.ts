import { expect, it } from "vitest";
import { arrangeSidebar } from "./site-config.ts";
import { collectPages } from "./site-pages.ts";

const pages = await collectPages("https://downloads.example.org/keelson");

it("shows the site's own URL, and no remark about a missing one", () => {
  expect(pages.get("index.md")).toContain("https://downloads.example.org/keelson/install.sh");
  const placeholder = /keelson\.example\.com|ADDRESS-OF-THIS|no public download/;
  const manual = [...pages].filter(([path]) => !path.startsWith("source/"));
  expect(manual.filter(([, text]) => placeholder.test(String(text))).map(([path]) => path)).toEqual([]);
});

it("opens the sidebar with the ten pages, and links only to pages of the site", () => {
  const sidebar = arrangeSidebar(pages);
  expect(sidebar[0]).toMatchObject({ text: "Run a Compose application", collapsed: false });
  expect(sidebar[0]?.items).toHaveLength(10);
  const links = sidebar.flatMap(({ items }) => items.map(({ link }) => link));
  expect(links.filter((link) => !pages.has(link.slice(1)))).toEqual([]);
});
