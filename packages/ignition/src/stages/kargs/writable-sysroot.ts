import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";

/**
 * Mounts the whole file system of this machine writable, where no container sees it. The mount is in the namespace of a child, which
 * ends when the result is disposed, or with this process.
 */
export async function mountSysroot(): Promise<Disposable & { readonly path: string }> {
  const holder = spawn("unshare", ["--mount", "/usr/lib/keelson/with-sysroot", "sh", "-c", "echo; read -r _"]);
  const errors = text(holder.stderr);
  await new Promise((resolve, reject) => {
    holder.stdout.once("data", resolve);
    holder.once("error", reject);
    holder.once("close", () => {
      errors.then((message) => reject(new Error(`cannot mount the system's disk: ${message.trim()}`)), reject);
    });
  });
  return { path: `/proc/${holder.pid}/root/run/keelson/sysroot`, [Symbol.dispose]: () => void holder.stdin.destroy() };
}
