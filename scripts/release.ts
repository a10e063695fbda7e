// npm run release: writes a directory that any web server can host. docs/internals/releasing.md describes it.
import { join } from "node:path";
import { FlagError } from "../packages/cli/src/index.ts";
import { formatErrorChain } from "../packages/types/src/index.ts";
import { writeRepository } from "./release/apt.ts";
import { ReleaseDirectory } from "./release/directory.ts";
import { putFile } from "./release/files.ts";
import { parseOptions, type ReleaseOptions, USAGE } from "./release/options.ts";
import { buildParts, checkHost } from "./release/parts.ts";
import { SigningKey } from "./release/signing-key.ts";
import { describeVerification } from "./verify/attempts.ts";
import { readVerification } from "./verify/record.ts";

async function release(options: ReleaseOptions): Promise<void> {
  // The web server runs as another user.
  process.umask(0o022);
  checkHost(options);
  const verification = await readVerification();
  const verdict = describeVerification(verification);
  if (options.requiresVerified && !verification.isComplete)
    throw new Error(`nothing was published. Commit all changes, and run npm run verify.\n${verdict}`);
  const key = await SigningKey.load(options);
  const version = options.version ?? (await (await import("./packaging/sources.ts")).findVersion(options.updatesNode));
  await using directory = await ReleaseDirectory.open(options.output, key, version);
  // A version may be completed from a later commit, whose record must not replace the first one.
  const record = join(directory.stage, "verification", version, verification.commit);
  await putFile(`${record}.json`, `${JSON.stringify(verification, undefined, 2)}\n`);
  await putFile(`${record}.txt`, `${verdict}\n`);
  const { stage, scratch } = directory;
  await buildParts({ ...options, version, stage, scratch, sumOf: (file) => directory.sumOf(file) });
  await directory.keepPublishedFiles();
  await writeRepository(directory, key, options.url);
  await directory.publish();
  process.stdout.write(
    `Keelson ${version} is in ${options.output}, signed by ${key.fingerprint}.\nServe that directory at ${options.url}\n${verdict}\n`,
  );
}

try {
  if (process.argv.includes("--help")) process.stdout.write(USAGE);
  else await release(parseOptions(process.argv.slice(2)));
} catch (error) {
  process.stderr.write(`release: ${formatErrorChain(error)}\n${error instanceof FlagError ? `\n${USAGE}` : ""}`);
  process.exitCode = error instanceof FlagError ? 2 : 1;
}
