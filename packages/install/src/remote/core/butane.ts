import { isMap, isSeq, parseDocument, Scalar } from "yaml";
import { InstallError } from "../../core/errors.ts";
import type { Texts } from "./network-files.ts";

const NOTHING: readonly unknown[] = [undefined, null, "", "~", "null"];

/** Changes to `storage.files` of a Butane file. */
export interface FileChanges {
  /** The paths of the entries to remove. */
  readonly remove: readonly string[];
  /** The entries to add or replace. */
  readonly put: Texts;
}

/** Returns a Butane file with changed entries. Everything else stays, including comments. @throws {InstallError} */
export function changeButane(text: string, { remove, put }: FileChanges, name: string): string {
  const paths = [...remove, ...Object.keys(put)];
  if (paths.length === 0) return text;
  // This schema reads every value as text. Another would write the mode 0600 as 600.
  const document = parseDocument(text, { schema: "failsafe" });
  for (const [path, empty] of [[["storage"], {}] as const, [["storage", "files"], []] as const])
    if (NOTHING.includes(document.getIn(path))) document.setIn(path, document.createNode(empty));
  const files = document.getIn(["storage", "files"]);
  if (!isSeq(files))
    throw new InstallError(`cannot add the server's settings to ${name}: make storage.files a plain list`);
  files.flow = false;
  files.items = files.items.filter((item) => !(isMap(item) && paths.includes(item.get("path") as string)));
  for (const [path, content] of Object.entries(put)) {
    const inline = Object.assign(new Scalar(content), { type: Scalar.BLOCK_LITERAL });
    files.add(document.createNode({ path, contents: { inline } }));
  }
  return document.toString({ lineWidth: 0 });
}
