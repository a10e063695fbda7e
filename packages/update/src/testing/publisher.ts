import { sign } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { replaceFile } from "@keelson/host/files";
import {
  commitTree,
  generateKeys,
  initRepo,
  type KeyPair,
  parsePrivateKey,
  type Repo,
  signCommit,
} from "@keelson/ostree";
import { addRelease, emptyStream, encodeReleases, type ReleaseUpdate, type StreamReleases } from "../core/release.ts";

/** Options of {@link Publisher.publish}. */
export interface Made {
  readonly files?: Readonly<Record<string, string>>;
  readonly update?: ReleaseUpdate;
  readonly key?: KeyPair;
  /** Time of the commit, in seconds since 1970. Default: newer than all earlier ones. */
  readonly timestamp?: number;
  /** Version in the release metadata, if it differs from the one in the commit. */
  readonly calledVersion?: string;
}

/** Publishes test versions as `osctl publish` does: in `repo/` and `releases/stable.json`. */
export class Publisher {
  readonly root: string;
  readonly keys: KeyPair = generateKeys();
  readonly commits = new Map<string, string>();
  #stream: StreamReleases = emptyStream("stable");
  #repo: Repo | undefined;

  constructor(root: string) {
    this.root = root;
  }

  async publish(version: string, made: Made = {}): Promise<string> {
    const repo = this.#repo ?? (await initRepo(join(this.root, "repo"), { mode: "archive" }));
    this.#repo = repo;
    const tree = join(this.root, "trees", version);
    const files: Record<string, string> = {
      "usr/lib/modules/6.12/vmlinuz": `kernel of ${version}`,
      "usr/lib/modules/6.12/initramfs.img": `initramfs of ${version}`,
      "usr/lib/keelson/cmdline": "quiet",
      "usr/lib/os-release": `VERSION=${version}\n`,
      "usr/etc/motd": `welcome to ${version}\n`,
      "usr/etc/own.conf": "as shipped\n",
      ...made.files,
    };
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(tree, path)), { recursive: true });
      await writeFile(join(tree, path), text);
    }
    const timestamp = made.timestamp ?? 1_000 + this.commits.size;
    const { checksum } = await commitTree(repo, tree, {
      timestamp,
      owner: { uid: 0, gid: 0 },
      metadata: [["version", { type: "s", value: version }]],
    });
    await signCommit(repo, checksum, (made.key ?? this.keys).privateKey);
    this.commits.set(version, checksum);
    this.#stream = addRelease(
      this.#stream,
      { version: made.calledVersion ?? version, commit: checksum, timestamp },
      made.update,
    );
    await this.write(encodeReleases({ ...this.#stream, serial: this.commits.size }));
    return checksum;
  }

  /** Replaces the release metadata and its signature. */
  async write(text: string, keys = this.keys): Promise<void> {
    const path = join(this.root, "releases/stable.json");
    await mkdir(dirname(path), { recursive: true });
    const signature = sign(null, Buffer.from(text), parsePrivateKey(keys.privateKey));
    await replaceFile(`${path}.sig`, signature.toString("base64"), { durable: false });
    await replaceFile(path, text, { durable: false });
  }
}
