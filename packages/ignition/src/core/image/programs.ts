import type { EmbeddedFiles, ImageContents } from "./contents.ts";

const CONTAINERS = "write the container as a file /etc/containers/systemd/NAME.container, or start it with rkt run";
export const PACKAGES =
  "there is no package manager: run the software in a container, or put the program into /usr/local/bin (a file with source: https://…)";

/** Programs of other systems that scripts call, and what to use instead. An empty remedy stands for the general one. */
const REMEDIES: readonly (readonly [programs: string, remedy: string])[] = [
  ["docker docker-compose podman podman-compose buildah skopeo ctr nerdctl toolbox", CONTAINERS],
  ["rpm-ostree rpm dnf yum apt apt-get ostree bootc", PACKAGES],
  ["setsebool semanage semodule restorecon setenforce", "there is no SELinux: remove the command"],
  ["wget", "use curl"],
  ["nmcli", "write /etc/systemd/network/NAME.network"],
  ["firewall-cmd", "write /etc/nftables.conf"],
  ["useradd usermod groupadd chpasswd", "list the users in passwd of this file"],
  ["systemd-sysupdate", "put the extension into /etc/extensions"],
  ["jq yq git python python3 perl unzip xz bzip2 zstd openssl ssh rsync gpg ping nc dig wg lvm btrfs mkfs.btrfs", ""],
];
const REMEDY = new Map(REMEDIES.flatMap(([names, remedy]) => names.split(" ").map((name) => [name, remedy])));

const SYSTEM_PROGRAM = /^\/(?:usr\/)?s?bin\/([^/]+)$/;
/** A word at the place of a command in a shell script. */
const COMMAND =
  /(?:^|[;&|`(])[ \t]*(?:(?:then|do|else|if|until|while|sudo|exec|!)[ \t]+)*((?:\/usr)?\/s?bin\/)?([\w.+-]+)(?=[\s;)]|$)/gm;

/** Finds the programs that a machine with a configuration lacks. */
export class Programs {
  readonly #image: ImageContents;
  /** Names of the configuration's own files, which may be on the path. */
  readonly #own: ReadonlySet<string>;

  constructor(image: ImageContents, files: EmbeddedFiles) {
    this.#image = image;
    this.#own = new Set([...files.keys()].flatMap((path) => /\/s?bin\/([^/]+)$/.exec(path)?.[1] ?? []));
  }

  /** Returns why a command with this path or name cannot run; undefined if it can, or if that is unknown. */
  problemOf(path: string): string | undefined {
    const name = path.includes("/") ? SYSTEM_PROGRAM.exec(path)?.[1] : path;
    if (name === undefined || /[$%]/.test(name) || this.#image.programs.has(name)) return undefined;
    if (path === name && this.#own.has(name)) return undefined;
    const remedy =
      REMEDY.get(name) || "run it in a container, or put the program into /usr/local/bin and call it there";
    return `the image has no ${name}: ${remedy}`;
  }

  /** Returns the problems of a script: its interpreter, and the well-known programs that it calls. */
  problemsOfScript(text: string): string[] {
    const [, interpreter = "/bin/sh", argument = ""] = /^#!\s*(\S+)[ \t]*(?:-S[ \t]+)?(\S*)/.exec(text) ?? [];
    const program = interpreter.endsWith("/env") ? argument : interpreter;
    const code = program.endsWith("sh") ? text.replaceAll(/^[ \t]*#.*$/gm, "") : "";
    const called = [...code.matchAll(COMMAND)].flatMap(([, folder = "", name = ""]) =>
      REMEDY.has(name) ? folder + name : [],
    );
    return [...new Set([program, ...called].flatMap((path) => this.problemOf(path) ?? []))];
  }
}
