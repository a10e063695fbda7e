import { slugify } from "../links.ts";

/** The pages for maintainers, which the table of contents does not list: the title of a section, and its folder. */
const FOLDERS = [
  ["Internals", "internals/"],
  ["Design decisions", "adr/"],
] as const;

/** Makes room for the tables that commands print, and closes the gaps in diagrams. */
const STYLE = `html:root { --vp-code-line-height: 1.35; --vp-code-block-color: var(--vp-c-text-1) }
.VPDoc .content-container { max-width: 900px !important }`;

export interface SiteSettings {
  readonly url: string;
  readonly version: string;
  readonly sidebar: ReturnType<typeof arrangeSidebar>;
}

/** Arranges the pages as the table of contents does. Its first section is open, and the pages for maintainers come last. */
export function arrangeSidebar(pages: ReadonlyMap<string, string | Buffer>) {
  const [, ...sections] = String(pages.get("manual.md")).split(/^## /m);
  const listed = sections.map((section, index) => ({
    text: section.slice(0, section.indexOf("\n")),
    items: [...section.matchAll(/\[(.*?)\]\((.*?)\)/g)].map(([, text = "", link = ""]) => formatItem(text, link)),
    collapsed: index > 0,
  }));
  const others = FOLDERS.map(([text, folder]) => ({
    text,
    items: [...pages.keys()]
      .filter((path) => path.startsWith(folder) && path.endsWith(".md"))
      .toSorted()
      .map((path) => formatItem(/^# (.*)/m.exec(String(pages.get(path)))?.[1] ?? path, `/${path}`)),
    collapsed: true,
  }));
  return [...listed, ...others];
}

const formatItem = (text: string, link: string) => ({ text: text.replaceAll("`", ""), link });

/** The part of markdown-it that the site changes. */
interface Markdown {
  readonly renderer: { readonly rules: Record<"text" | "code_inline" | "code_block", (...args: unknown[]) => string> };
}

/** Makes VitePress show the pages as GitHub does. */
function adaptMarkdown({ renderer: { rules } }: Markdown): void {
  // Vue would evaluate {{ … }}.
  for (const name of ["text", "code_inline", "code_block"] as const) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll("{{", "&#123;&#123;");
  }
  // The theme has no style for indented code.
  const render = rules.code_block;
  rules.code_block = (...args) => `<div class="language-text">${render(...args)}</div>`;
}

/**
 * Returns the configuration of VitePress.
 * @public The configuration file that site.ts generates calls it.
 */
export function configureSite({ url, version, sidebar }: SiteSettings) {
  return {
    title: "Keelson",
    description: "The manual of Keelson",
    base: new URL(`${url}/`).pathname,
    head: [
      ["link", { rel: "icon", href: "data:," }],
      ["style", {}, STYLE],
    ],
    ignoreDeadLinks: "localhostLinks",
    metaChunk: true,
    markdown: {
      anchor: { slugify },
      attrs: { disable: true },
      // Vue would take a placeholder such as <name> for an element that is never closed.
      html: false,
      linkify: false,
      languageAlias: { nft: "sh" },
      config: adaptMarkdown,
    },
    vite: { build: { chunkSizeWarningLimit: 4096 } },
    themeConfig: {
      sidebar,
      nav: [
        { text: "Manual", link: "/manual" },
        { text: "Downloads", link: "/downloads" },
        { text: version, link: "/source/CHANGELOG" },
      ],
      outline: [2, 3],
      search: { provider: "local", options: { detailedView: true } },
    },
  };
}
