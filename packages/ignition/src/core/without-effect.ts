import type { Context } from "./check/context.ts";
import { answerForMount, directoryOf } from "./read-only.ts";
import type { Config, ConfigUnit } from "./schema.ts";

const TERMINAL = /^(?:serial-|console-|container-)?getty(?:@.*)?\.service$/;
/** Units and containers of users other than root, which only a session of theirs would start. */
const USER_UNITS =
  /^\/etc\/(?:containers\/systemd\/users|systemd\/user)\/|\/\.config\/(?:containers\/systemd|systemd\/user)\/|^\/var\/lib\/systemd\/linger\//;
const SSH_SETTINGS = /^\/etc\/ssh\/sshd_config|\/authorized_keys$/;
/** Settings of programs that other systems have, and what to use instead. */
const UNREAD: readonly (readonly [path: RegExp, answer: string])[] = [
  [
    /^\/etc\/systemd\/zram-generator\.conf/,
    "there is no zram-generator, so the machine has no swap: add a file system with format: swap",
  ],
  [/^\/etc\/chrony(?:\.conf|\.d\/|\/)/, "there is no chrony: set NTP= in /etc/systemd/timesyncd.conf.d/NAME.conf"],
  [/^\/etc\/docker\//, "there is no Docker: mirrors of registries belong in /etc/containers/registries.conf"],
  [/^\/etc\/firewalld\//, "there is no firewalld: write /etc/nftables.conf, and enable nftables.service"],
  [/^\/etc\/wireguard\/.*\.conf$/, "there is no wg-quick: write /etc/systemd/network/NAME.netdev with Kind=wireguard"],
];
/** Id of the user `core` on Flatcar. */
const FLATCAR_CORE = 500;
const CORE_FILES = /^\/(?:var\/)?home\/core(?:\/|$)/;

/** Warns of what a machine accepts and does not do, so that people need not find out. */
export function checkWithoutEffect(config: Config, context: Context): void {
  const { storage, systemd, passwd } = config;
  const mounted = new Set(storage.filesystems.map(({ path }) => path));
  for (const unit of systemd.units) {
    const directory = directoryOf(unit.contents);
    const answer = mounted.has(directory) ? undefined : answerForMount(directory);
    context.warn(unit, "contents", answer && `${answer}, and name the unit after it`);
    if (unit.mask !== true && unit.enabled !== false) context.warn(unit, "name", answerForName(unit));
  }
  for (const file of storage.files) context.warn(file, "path", UNREAD.find(([path]) => path.test(file.path))?.[1]);
  const isSshSet = storage.files.some(({ path }) => SSH_SETTINGS.test(path));
  for (const user of passwd.users) {
    const hasOnlyPassword = (user.passwordHash ?? "") !== "" && user.sshAuthorizedKeys.length === 0;
    if (hasOnlyPassword && user.shouldExist !== false && !isSshSet)
      context.warn(user, "passwordHash", "there are no logins with a password: add ssh_authorized_keys");
  }
  const isFlatcarId = !passwd.users.some(({ name, uid }) => name === "core" && uid === FLATCAR_CORE);
  for (const { path, user } of [...storage.files, ...storage.directories])
    if (isFlatcarId && user.id === FLATCAR_CORE && CORE_FILES.test(path))
      context.warn(user, "id", "the user core has another id than on Flatcar: use name: core");
  const { groups, users } = passwd;
  const hasDocker =
    groups.some(({ name }) => name === "docker") || users.some((user) => user.groups.includes("docker"));
  for (const { group } of [...storage.files, ...storage.directories, ...storage.links])
    if (group.name === "docker" && !hasDocker)
      context.warn(group, "name", "the system has no group docker: use another one, or add it to the groups in passwd");
  const [first, ...others] = [...storage.files, ...storage.links].filter(({ path }) => USER_UNITS.test(path));
  if (first !== undefined) {
    const files = others.length === 0 ? "this file does" : `this file and ${others.length} more do`;
    context.warn(
      first,
      "path",
      `users have no services of their own, so ${files} nothing: write /etc/systemd/system/NAME.service with User=, or /etc/containers/systemd/NAME.container`,
    );
  }
}

function answerForName({ name }: ConfigUnit): string | undefined {
  if (TERMINAL.test(name)) return "there are no logins on the console: use ssh";
  return name === "sshd.socket"
    ? "ssh.service accepts the logins: a file in /etc/ssh/sshd_config.d sets its port"
    : undefined;
}
