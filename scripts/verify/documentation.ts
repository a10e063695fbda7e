// Which files are documentation, and how a part reports the pages that it has read.

/** The variable with the path of a file. `readPage` in e2e/harness/manual.ts adds a line to it for each page. */
export const PAGES_VARIABLE = "KEELSON_PAGES_READ";

/** This prefix matches every file of the documentation. */
export const ALL_DOCUMENTATION = "";

/** Reports whether a file is a page or a picture for people. Markdown in `testdata` is the input of a test. */
export function isDocumentation(file: string): boolean {
  if (file.includes("/testdata/")) return false;
  return file.endsWith(".md") || (file.startsWith("docs/") && file.endsWith(".png"));
}
