// Mounts a directory into the mount namespace of a running process. mount(8) cannot do that, since it has to see both ends.
import { closeSync, constants, fstatSync, openSync } from "node:fs";
import { getSystemErrorMessage } from "node:util";
import { lazyLibc } from "@keelson/log/system";

const libc = lazyLibc(
  {
    unshare: { arguments: ["i32"], return: "i32" },
    setns: { arguments: ["i32", "i32"], return: "i32" },
    fchdir: { arguments: ["i32"], return: "i32" },
    setfsuid: { arguments: ["u32"], return: "i32" },
    setfsgid: { arguments: ["u32"], return: "i32" },
    mkdirat: { arguments: ["i32", "buffer", "u32"], return: "i32" },
    open_tree: { arguments: ["i32", "buffer", "u32"], return: "i32" },
    mount_setattr: { arguments: ["i32", "buffer", "u32", "buffer", "u64"], return: "i32" },
    move_mount: { arguments: ["i32", "buffer", "i32", "buffer", "u32"], return: "i32" },
    umount2: { arguments: ["buffer", "i32"], return: "i32" },
  } as const,
  (reason) => new Error(reason),
);

const AT_FDCWD = -100;
const AT_SYMLINK_NOFOLLOW = 0x100;
const AT_EMPTY_PATH = 0x1000;
const O_CLOEXEC = 0o2000000;
const OPEN_TREE_CLONE = 1;
const CLONE_FS = 0x200;
const CLONE_NEWNS = 0x20000;
const MNT_DETACH = 2;
const MOVE_MOUNT_EMPTY_PATHS = 0x44;
const MOUNT_ATTR_NOSUID_NODEV = 0x6n;
const MOUNT_ATTR_IDMAP = 0x100000n;
const MS_PRIVATE = 0x40000n;

const encode = (text: string) => Buffer.from(`${text}\0`);

function check(result: number, what: string): number {
  if (result < 0) throw new Error(`cannot ${what}: ${getSystemErrorMessage(-libc().errno())}`);
  return result;
}

/**
 * Shows `source` to a process at `target` until the result is disposed.
 * @param isIdMapped whether files get the IDs that they have in the user namespace of the process
 */
export function attachDirectory(pid: number, source: string, target: string, isIdMapped: boolean): Disposable {
  using stack = new DisposableStack();
  const keep = (fd: number) => stack.adopt(fd, closeSync);
  const namespace = keep(openSync(`/proc/${pid}/ns/mnt`, "r"));
  const root = keep(openSync(`/proc/${pid}/root`, constants.O_DIRECTORY));
  const tree = keep(check(libc().open_tree(AT_FDCWD, encode(source), OPEN_TREE_CLONE | O_CLOEXEC), `open ${source}`));
  const users = isIdMapped ? keep(openSync(`/proc/${pid}/ns/user`, "r")) : 0;
  const flags = MOUNT_ATTR_NOSUID_NODEV | (isIdMapped ? MOUNT_ATTR_IDMAP : 0n);
  const attributes = Buffer.from(BigUint64Array.of(flags, 0n, MS_PRIVATE, BigInt(users)).buffer);
  check(libc().mount_setattr(tree, encode(""), AT_EMPTY_PATH, attributes, 32n), `prepare the mount of ${target}`);
  runInNamespace(namespace, () => {
    let point = root;
    for (const name of target.split("/").filter(Boolean)) point = keep(openMountPoint(point, name, target));
    check(libc().move_mount(tree, encode(""), point, encode(""), MOVE_MOUNT_EMPTY_PATHS), `mount ${target}`);
  });
  stack.defer(() => runInNamespace(namespace, () => detach(tree)));
  return stack.move();
}

/** Opens one step of a path without following a link, and creates it if it is missing. */
function openMountPoint(parent: number, name: string, target: string): number {
  const open = () => libc().open_tree(parent, encode(name), AT_SYMLINK_NOFOLLOW | O_CLOEXEC);
  let fd = open();
  if (fd < 0) {
    // The machine's root has no ID on a file system of a user namespace.
    const { uid, gid } = fstatSync(parent);
    libc().setfsgid(gid);
    libc().setfsuid(uid);
    try {
      check(libc().mkdirat(parent, encode(name), 0o755), `create ${target}`);
    } finally {
      libc().setfsuid(0);
      libc().setfsgid(0);
    }
    fd = check(open(), `open ${target}`);
  }
  const found = fstatSync(fd);
  if (found.isDirectory() && found.nlink > 0) return fd;
  // A worker that was killed has left its mount, whose directory has been deleted since.
  const wasStale = found.isDirectory() && detach(fd);
  closeSync(fd);
  if (!wasStale) throw new Error(`cannot mount ${target}: ${name} is not a directory`);
  return openMountPoint(parent, name, target);
}

function detach(fd: number): boolean {
  return libc().fchdir(fd) === 0 && libc().umount2(encode("."), MNT_DETACH) === 0;
}

/** Only the calling thread changes its namespace. The action must be synchronous, and must not load any code. */
function runInNamespace(namespace: number, action: () => unknown): void {
  using stack = new DisposableStack();
  const own = stack.adopt(openSync("/proc/thread-self/ns/mnt", "r"), closeSync);
  const directory = stack.adopt(openSync(".", "r"), closeSync);
  check(libc().unshare(CLONE_FS), "separate the thread");
  check(libc().setns(namespace, CLONE_NEWNS), "enter the service");
  try {
    action();
  } finally {
    // Root must not continue among the files of a container.
    if (libc().setns(own, CLONE_NEWNS) !== 0 || libc().fchdir(directory) !== 0) process.abort();
  }
}
