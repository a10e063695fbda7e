import { slugify } from "../links.ts";

/** The sections of the sidebar: title, folder, and the pages that come first. Other pages follow by name. */
const SECTIONS = [
  ["Overview", "", ["index", "concepts", "requirements", "downloads"]],
  ["Get started", "start/", ["tutorial", "debian", "client", "local", "os"]],
  [
    "Guides",
    "guides/",
    ["deploy", "compose", "database", "backups", "units", "containers", "install", "configure", "updates"],
  ],
  ["Operate", "operate/", ["machines", "access", "monitoring", "console", "recovery", "upgrade"]],
  ["Migrate", "migrate/", []],
  [
    "Reference",
    "reference/",
    ["services", "compose", "data", "backups", "fleetctl-commands", "osctl", "osctl-commands"],
  ],
  ["Internals", "internals/", []],
  ["Design decisions", "adr/", []],
] as const;

/** Makes room for the tables that commands print, and closes the gaps in diagrams. */
const STYLE = `html:root { --vp-code-line-height: 1.35; --vp-code-block-color: var(--vp-c-text-1) }
.VPDoc .content-container { max-width: 900px !important }`;

export interface SiteSettings {
  readonly url: string;
  readonly version: string;
  readonly sidebar: ReturnType<typeof arrangeSidebar>;
}

/** Arranges the pages of the manual, each under its first heading. */
export function arrangeSidebar(pages: ReadonlyMap<string, string | Buffer>) {
  return SECTIONS.map(([text, folder, first]) => {
    const all = [...pages.keys()].filter((path) => new RegExp(`^${folder}[^/]+\\.md$`).test(path));
    const paths = new Set([
      ...first.map((name) => `${folder}${name}.md`).filter((path) => pages.has(path)),
      ...all.toSorted(),
    ]);
    const items = [...paths].map((path) => ({
      text: /^# (.*)/m.exec(String(pages.get(path)))?.[1]?.replaceAll("`", "") ?? path,
      link: `/${path}`,
    }));
    return { text, items, collapsed: first.length === 0 };
  });
}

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
        { text: "Downloads", link: "/downloads" },
        { text: version, link: "/source/CHANGELOG" },
      ],
      outline: [2, 3],
      search: { provider: "local", options: { detailedView: true } },
    },
  };
}
