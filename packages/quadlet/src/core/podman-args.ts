import { IGNORED, IGNORED_VALUES, KEYS, REFUSED, SETTINGS, SHORT, SWITCHES } from "./podman-flags.ts";
import { type Entry, refuseEntry } from "./section.ts";

/** The keys that `PodmanArgs=` stands for, and flags without an effect. */
export interface PodmanArgs {
  readonly entries: readonly Entry[];
  readonly ignored: readonly Entry[];
}

/**
 * Translates the flags of `PodmanArgs=`. Refuses flags that rkt cannot follow, because they would change the container.
 *
 * @param words an entry for each word of the lines
 */
export function translatePodmanArgs(words: readonly Entry[]): PodmanArgs {
  const entries: Entry[] = [];
  const ignored: Entry[] = [];
  for (let i = 0; i < words.length; i++) {
    const word = words[i];
    if (word === undefined) break;
    const at = word.value.startsWith("--") ? word.value.indexOf("=") : -1;
    const given = at === -1 ? word.value : word.value.slice(0, at);
    const flag = lookUp(SHORT, given) ?? given;
    const entry = (key: string, value: string): Entry => ({ ...word, key, value, flag });
    const value = () =>
      (at === -1 ? words[++i]?.value : word.value.slice(at + 1)) ?? refuseEntry(word, `${flag} needs a value`);
    const [key, toggle] = [lookUp(KEYS, flag) ?? lookUp(SETTINGS, flag), lookUp(SWITCHES, flag)];
    if (key !== undefined) entries.push(entry(key, value()));
    else if (toggle !== undefined) entries.push(entry(toggle, at === -1 ? "true" : word.value.slice(at + 1)));
    else if (flag === "--security-opt") entries.push(...securityOption(word, value()));
    else if (flag === "--no-healthcheck") entries.push(entry("HealthCmd", "none"));
    else if (IGNORED.includes(flag) || /^-[diqt]+$/.test(flag)) ignored.push(entry("PodmanArgs", ""));
    else if (IGNORED_VALUES.includes(flag)) ignored.push(entry("PodmanArgs", value()));
    else if (flag === "--runtime" && /^(.*\/)?(crun|runc)$/.test(value())) ignored.push(entry("PodmanArgs", ""));
    else if (!flag.startsWith("-"))
      refuseEntry(word, `has ${flag}, which is no flag; a value with blanks needs quotes`);
    else refuseEntry(word, `${flag} is not supported${way(flag)}`);
  }
  return { entries, ignored };
}

function way(flag: string): string {
  const text = lookUp(REFUSED, flag);
  return text === undefined ? ": write the key of [Container] or the setting of [Service] that does it" : `: ${text}`;
}

function lookUp(table: Readonly<Record<string, string>>, name: string): string | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

function securityOption(line: Entry, text: string): Entry[] {
  const [name = "", value = "true"] = text.split(/[=:](.*)/s);
  const entry = (key: string, content: string) => [{ ...line, key, value: content, flag: "--security-opt" }];
  switch (name) {
    case "no-new-privileges":
      return entry("NoNewPrivileges", value);
    case "seccomp":
      return entry("SeccompProfile", value);
    case "label":
      return entry("SecurityLabelDisable", "true");
    case "mask":
      return entry("Mask", value);
    case "unmask":
      return entry("Unmask", value);
    case "apparmor":
      return entry("AppArmor", value);
    default:
      return refuseEntry(
        line,
        `--security-opt=${name} is not supported; known are no-new-privileges, seccomp, apparmor, label and unmask`,
      );
  }
}
