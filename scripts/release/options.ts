import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { FlagError } from "../../packages/cli/src/index.ts";
import { formatErrorChain } from "../../packages/types/src/index.ts";
import { ROOT } from "../lib.ts";
import { type Architecture, BUILDER, PACKAGES, parseArchitectures } from "../packaging/packages.ts";

const DEFAULT_PARTS = ["apt", "archives", "client", "examples", "images", "libraries", "manual"] as const;
const PARTS = [...DEFAULT_PARTS, "arm64-disk"] as const;
const DEBS = [...PACKAGES, BUILDER].map(({ name }) => name);

export const USAGE = `Usage: npm run release -- --url URL --key FILE [OPTION...] [PART...]

  --url URL          the address at which you will serve the directory
  --key FILE         the secret OpenPGP key that signs the release (default: the text in KEELSON_RELEASE_KEY)
  --other-key FILE   a public OpenPGP key that servers trust as well, while you replace the key
  --output DIR       a new directory, or one with earlier releases (default: dist/release)
  --version VERSION  the version of the packages and images (default: from package.json and git)
  --arch LIST        the architectures of the Debian packages (default: amd64,arm64)
  --public-key FILE  a public key of osctl key, with which the images verify OS updates
  --update-server URL  where you publish those updates; machines that are installed over SSH follow it
  --update-node      use the newest release of Node instead of the pinned one
  --require-verified refuse a commit that has not passed all parts of npm run verify

The default parts are ${DEFAULT_PARTS.join(", ")}.
You can also name arm64-disk, or single Debian packages such as keelson-node.

To create a key (if you give it a passphrase, set KEELSON_RELEASE_PASSPHRASE):
  gpg --quick-generate-key "Keelson releases" ed25519 sign never
  (umask 077; gpg --armor --export-secret-keys "Keelson releases" > ~/keelson-release.key)
`;

export interface ReleaseOptions {
  /** The address of the directory, without a slash at its end. */
  readonly url: string;
  readonly output: string;
  readonly keyFile: string | undefined;
  readonly otherKeyFile: string | undefined;
  readonly version: string | undefined;
  readonly architectures: readonly Architecture[];
  readonly parts: ReadonlySet<(typeof PARTS)[number]>;
  /** Names of the Debian packages to build. */
  readonly debs: readonly string[];
  readonly updateKeys: readonly string[];
  readonly updateServer: string | undefined;
  readonly updatesNode: boolean;
  readonly requiresVerified: boolean;
}

/** Parses the command line. @throws FlagError */
export function parseOptions(args: string[]): ReleaseOptions {
  const { values, positionals } = parseFlags(args);
  const names: readonly string[] = positionals.length > 0 ? positionals : DEFAULT_PARTS;
  const unknown = names.find((name) => ![...PARTS, ...DEBS].includes(name));
  if (unknown !== undefined) throw new FlagError(`a release has no part called ${unknown}`);
  const architectures = parseArchitectures(values.arch);
  if (architectures === undefined) throw new FlagError("--arch must be amd64, arm64 or amd64,arm64");
  // To apt, 1.0.0-rc1 would be newer than 1.0.0.
  if (values.version !== undefined && !/^\d[A-Za-z0-9.+~]{0,63}$/.test(values.version))
    throw new FlagError("--version must look like 1.2.0, or like 1.2.0~rc1 for a prerelease");
  if (values["update-node"] && names.includes("arm64-disk"))
    throw new FlagError("--update-node does not support arm64-disk");
  const updateServer = values["update-server"];
  if (updateServer !== undefined && values["public-key"] === undefined)
    throw new FlagError("--update-server needs --public-key, with which machines verify its updates");
  // npm runs scripts in the root of the clone, wherever the user is.
  const locate = (path: string) => resolve(process.env["INIT_CWD"] ?? ".", path);
  return {
    url: parseUrl("--url", values.url),
    output: locate(values.output),
    keyFile: values.key === undefined ? undefined : locate(values.key),
    otherKeyFile: values["other-key"] === undefined ? undefined : locate(values["other-key"]),
    version: values.version,
    architectures,
    parts: new Set(PARTS.filter((part) => names.includes(part))),
    debs: DEBS.filter((name) => names.includes("apt") || names.includes(name)),
    updateKeys: (values["public-key"] ?? []).map(locate),
    updateServer: updateServer === undefined ? undefined : parseUrl("--update-server", updateServer),
    updatesNode: values["update-node"],
    requiresVerified: values["require-verified"],
  };
}

function parseFlags(args: string[]) {
  const options = {
    url: { type: "string", default: "" },
    key: { type: "string" },
    "other-key": { type: "string" },
    output: { type: "string", default: join(ROOT, "dist/release") },
    version: { type: "string" },
    arch: { type: "string", default: "amd64,arm64" },
    "public-key": { type: "string", multiple: true },
    "update-server": { type: "string" },
    "update-node": { type: "boolean", default: false },
    "require-verified": { type: "boolean", default: false },
  } as const;
  try {
    return parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    throw new FlagError(formatErrorChain(error));
  }
}

/** Accepts only URLs that need no quoting, since the URL becomes part of shell commands. */
function parseUrl(flag: string, text: string): string {
  const url = URL.parse(text)?.href ?? "";
  if (/^https?:\/\/[\w.:[\]-]+\/[\w./~%+-]*$/.test(url)) return url.replace(/\/+$/, "");
  throw new FlagError(
    `${flag} must be an address such as https://example.com/keelson, without a login, a query or special characters`,
  );
}
