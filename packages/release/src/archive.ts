import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { inheritedAptOptions } from "@keelson/image-builder";
import {
  debianSources,
  fixesBetween,
  hostSources,
  type ImageDefinition,
  isKernel,
  KEYRING,
  keepDebs,
  keyOf,
  type LockedPackage,
  type MirrorOptions,
  type PackageLock,
  parseControls,
  runTool,
  toStableName,
} from "@keelson/image-builder/internal";

/** What Debian's archives offer for the packages of a version. Its methods take `linux-image` for the kernel. */
export interface NewestPackages {
  readonly lock: PackageLock;
  /** Reports whether a package comes from the security archive, whose fixes do not always have a CVE id yet. */
  isSecurityUpload(name: string): boolean;
  /** Returns the CVE ids that a package closes since an older version, which is in `store`. It downloads the package once. */
  listFixes(name: string, since: LockedPackage, store: string): Promise<string[]>;
}

/**
 * Returns the newest versions of a lock's packages, by the signed indexes of Debian's archives. An apt of its own keeps them in `directory`.
 * @throws if an index is unreachable, has no valid signature, or is past its `Valid-Until`
 */
export async function newestPackages(
  lock: PackageLock,
  { settings }: ImageDefinition,
  directory: string,
  options: MirrorOptions & { readonly signal: AbortSignal },
): Promise<NewestPackages> {
  const at = (name: string) => join(directory, name);
  await mkdir(at("lists/partial"), { recursive: true });
  const sources = debianSources({ ...options, keyring: options.keyring ?? KEYRING }, await hostSources(), settings);
  await writeFile(at("sources.list"), `${sources.join("\n")}\n`);
  const own = {
    "Dir::Etc::main": "/dev/null",
    "Dir::Etc::parts": "/dev/null",
    "Dir::Etc::sourcelist": at("sources.list"),
    "Dir::Etc::sourceparts": "/dev/null",
    "Dir::Etc::preferences": "/dev/null",
    "Dir::Etc::preferencesparts": "/dev/null",
    "Dir::State": directory,
    "Dir::State::status": "/dev/null",
    "Dir::Cache": directory,
    "APT::Architecture": settings.architecture,
    "APT::Architectures": settings.architecture,
    "APT::Sandbox::User": "root",
    "Acquire::Languages": "none",
    "Acquire::Retries": "1",
    // Whatever the host's apt does: a frozen mirror must not look like one without news.
    "Acquire::Check-Date": "true",
    "Acquire::Check-Valid-Until": "true",
  };
  const lines = Object.entries(own).map(([name, value]) => `${name} "${value}";`);
  // A proxy's URL can have a password.
  await writeFile(at("apt.conf"), [...(await inheritedAptOptions()), ...lines, ""].join("\n"), { mode: 0o600 });
  const apt = { env: { APT_CONFIG: at("apt.conf") }, signal: options.signal };
  // The suite of a release becomes oldstable one day.
  await runTool(["apt-get", "-q", "update", "--error-on=any", "--allow-releaseinfo-change"], apt);

  const show = async (names: readonly string[]) =>
    parseControls(await runTool(["apt-cache", "show", "--no-all-versions", ...names], apt));
  const [metapackage] = await show([settings.kernel]);
  const kernel = /linux-image-[^\s,]+/.exec(metapackage?.["Depends"] ?? "")?.[0] ?? settings.kernel;
  const found = await show(Object.keys(lock.packages).map((name) => (isKernel(name) ? kernel : name)));
  const packages = found.map(
    ({ Package = "", Version = "", SHA256 = "" }) => [Package, { version: Version, sha256: SHA256 }] as const,
  );
  const byName = new Map(found.map((control) => [toStableName(control["Package"] ?? ""), control]));
  return {
    lock: { suite: settings.suite, architecture: settings.architecture, packages: Object.fromEntries(packages) },
    isSecurityUpload: (name) => byName.get(name)?.["Filename"]?.startsWith("pool/updates/") === true,
    async listFixes(name, since, store) {
      const { Package, Version: version = since.version, SHA256: sha256 = "" } = byName.get(name) ?? {};
      if (version === since.version) return [];
      const cached = at(`fixes-${keyOf(since.sha256, sha256)}`);
      const known = await readOptional(cached);
      if (known !== undefined) return known.split("\n").filter(Boolean);
      const downloads = at("downloads");
      await rm(downloads, { recursive: true, force: true });
      await mkdir(downloads);
      await runTool(["env", "-C", downloads, "apt-get", "-q", "download", `${Package}=${version}`], apt);
      await keepDebs(downloads, downloads);
      const fixes = await fixesBetween(since, { version, sha256 }, [downloads, store]);
      await rm(downloads, { recursive: true });
      await replaceFile(cached, fixes.join("\n"));
      return fixes;
    },
  };
}
