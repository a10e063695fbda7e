// Real servers for off-site backups. They listen on 127.0.0.1.
import { existsSync, globSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePort } from "@keelson/log/system";
import { type ProcessHandle, runProcess, startProcess } from "../process-handle.ts";
import type { TestCertificate } from "../test-ca.ts";
import { condaProgram } from "./conda-programs.ts";
import { debianTree } from "./debian-tree.ts";

/** The only credentials that the S3 server accepts. */
export const S3_CREDENTIALS = { AWS_ACCESS_KEY_ID: "YOUR_KEY_ID", AWS_SECRET_ACCESS_KEY: "YOUR_SECRET" } as const;

export interface StorageServer extends AsyncDisposable {
  readonly port: number;
  readonly process: ProcessHandle;
}

/** It is only unpacked, because an installation would start an SSH server on this host. */
const unpackSshd = () => debianTree(["openssh-server"], "bookworm");

/** Downloads the servers if they are not in the cache. Returns why they cannot run here, or undefined. */
export async function whyNoStorageServers(): Promise<string | undefined> {
  if (process.getuid?.() !== 0) return "it needs root";
  if (!existsSync("/usr/bin/ssh")) return "apt-get install openssh-client";
  return [await condaProgram("rclone"), await unpackSshd()].find((program) => !program.ok)?.reason;
}

/** Starts rclone's S3 server with TLS. Its bucket `backups` is a subdirectory of `directory`. */
export async function startS3Server(
  directory: string,
  { certFile, keyFile }: TestCertificate,
  options: { readonly port?: number; readonly secret?: string } = {},
): Promise<StorageServer> {
  const [rclone, port] = [await condaProgram("rclone"), options.port ?? (await freePort())];
  if (!rclone.ok) throw new Error(rclone.reason);
  await mkdir(join(directory, "backups"), { recursive: true });
  const access = [
    `--addr=127.0.0.1:${port}`,
    `--auth-key=${S3_CREDENTIALS.AWS_ACCESS_KEY_ID},${options.secret ?? S3_CREDENTIALS.AWS_SECRET_ACCESS_KEY}`,
    `--cert=${certFile}`,
    `--key=${keyFile}`,
  ];
  // Tests change the stored files behind its back. With a cache time of 0, rclone would spin.
  const args = ["serve", "s3", "--config=", "--dir-cache-time=200ms", ...access, directory];
  return await waitForServer(startProcess(join(rclone.bin, "rclone"), args), port);
}

/** Starts OpenSSH's server for SFTP only. The user `keelson` logs in with the keys in `directory/authorized_keys`, and starts in `directory`. */
export async function startSftpServer(directory: string): Promise<StorageServer & { readonly knownHosts: string }> {
  const [tree, port] = [await unpackSshd(), await freePort()];
  if (!tree.ok) throw new Error(tree.reason);
  await mkdir(directory, { recursive: true });
  await runProcess("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(directory, "host-key")]);
  const settings = `ListenAddress 127.0.0.1:${port}
HostKey ${directory}/host-key
AuthorizedKeysFile ${directory}/authorized_keys
AuthenticationMethods publickey
StrictModes no
DisableForwarding yes
Subsystem sftp internal-sftp
ForceCommand internal-sftp
`;
  await writeFile(join(directory, "sshd_config"), settings);
  await writeFile(join(directory, "passwd"), `keelson:*:0:0::${directory}:/bin/sh\nsshd:*:65534:65534::/:/bin/false\n`);
  const libraries = globSync(`${tree.dir}/{,usr/}lib/*-linux-gnu`);
  const [loader = ""] = globSync(`${tree.dir}/lib/*-linux-gnu/ld-linux*`);
  // With -r, sshd does not execute itself again, which would use this host's libraries.
  const sshd = [
    loader,
    "--library-path",
    libraries.join(":"),
    `${tree.dir}/usr/sbin/sshd`,
    "-Der",
    "-f",
    "sshd_config",
  ];
  const script = 'mount -n --bind passwd /etc/passwd; mount -nt tmpfs none /run; mkdir -m 755 /run/sshd; exec "$@"';
  const knownHosts = `[127.0.0.1]:${port} ${await readFile(join(directory, "host-key.pub"), "utf8")}`;
  const server = startProcess("unshare", ["--mount", "sh", "-ec", script, "sh", ...sshd], { cwd: directory });
  return { ...(await waitForServer(server, port)), knownHosts };
}

async function waitForServer(server: ProcessHandle, port: number): Promise<StorageServer> {
  await server.waitForPort(port);
  return { port, process: server, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
