/** A key file of NetworkManager: values by `section.key`. */
export type KeyFile = ReadonlyMap<string, string>;

/** Parses a key file. Unlike in TOML, values have no quotes. */
export function parseKeyFile(text: string): KeyFile {
  const values = new Map<string, string>();
  let section = "";
  for (const line of text.split(/\r?\n/).map((one) => one.trim())) {
    if (line === "" || /^[#;]/.test(line)) continue;
    const [, name] = /^\[(.*)\]$/.exec(line) ?? [];
    if (name !== undefined) section = name.replace(/^802-3-/, "");
    else values.set(`${section}.${line.replace(/\s*=.*$/s, "")}`, line.replace(/^[^=]*=?\s*/, ""));
  }
  return values;
}

/** Splits a list, whose items end with a semicolon. */
export const listOf = (value: string | undefined): readonly string[] =>
  (value ?? "")
    .split(/[;,]/)
    .map((one) => one.trim())
    .filter((one) => one !== "");

/** These also know the spellings of YAML 1.1, which netplan reads. */
export const isOn = (value = ""): boolean => /^(?:true|on|yes|y|1)$/i.test(value);
export const isOff = (value = ""): boolean => /^(?:false|off|no|n|0)$/i.test(value);
