import { runTool } from "./run-tool.ts";

/** The fields of a Debian package by their names, each with its first line. */
export type Control = Readonly<Record<string, string | undefined>>;

/** A package of any kind. */
export interface NameAndVersion {
  readonly name: string;
  readonly version: string;
}

/** Parses the stanzas of deb-control(5). */
export function parseControls(text: string): Control[] {
  const fieldsOf = (stanza: string) =>
    [...stanza.matchAll(/^([\w-]+): *(.*)$/gm)].map(([, name = "", value]) => [name, value] as const);
  return text
    .split("\n\n")
    .filter((stanza) => stanza.trim() !== "")
    .map((stanza) => Object.fromEntries(fieldsOf(stanza)));
}

export async function readControl(deb: string): Promise<Control> {
  return parseControls(await runTool(["dpkg-deb", "--field", deb]))[0] ?? {};
}

/** Returns the source package that has built a package, and whose changelog it has. */
export function sourceOf({ Package = "", Version = "", Source = Package }: Control): NameAndVersion {
  const [name = "", version = Version] = Source.split(/[ ()]+/);
  return { name, version };
}

/** Returns the other source packages whose code a package contains. */
export function builtUsing(control: Control): NameAndVersion[] {
  const list = `${control["Built-Using"] ?? ""}, ${control["Static-Built-Using"] ?? ""}`;
  return [...list.matchAll(/([^\s,]+) \(= ([^)]+)\)/g)].map(([, name = "", version = ""]) => ({ name, version }));
}
