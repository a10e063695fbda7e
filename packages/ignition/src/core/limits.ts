import { argumentProblem } from "@keelson/boot/core";
import { Context } from "./check/context.ts";
import { PACKAGES } from "./image/programs.ts";
import { answerForMount, answerForPath } from "./read-only.ts";
import type { Report } from "./report.ts";
import type { Config } from "./schema.ts";
import { checkWithoutEffect } from "./without-effect.ts";

/** Something that other systems have and Keelson has not, and what to do instead. */
interface Missing {
  readonly pattern: RegExp;
  readonly answer: string;
}

const SELINUX = "there is no SELinux: remove the command";

/** Programs that units call. The word must begin a command, so that a path or an argument that contains it does not count. */
const PROGRAMS: readonly Missing[] = [
  { pattern: /(?:^|[\s=/;|&'"(@!+-])(?:rpm-ostree|dnf|yum|apt|apt-get)\s/m, answer: PACKAGES },
  { pattern: /(?:^|[\s=/;|&'"(@!+-])(?:setsebool|semanage|semodule|chcon|restorecon|setenforce)\s/m, answer: SELINUX },
  {
    pattern: /^\s*Exec\w+=.*(?:^|[\s=/;|&'"(@!+-])docker\s/m,
    answer:
      "there is no Docker: write the container as a file /etc/containers/systemd/NAME.container, or start it with rkt run",
  },
];

const PATHS: readonly Missing[] = [
  { pattern: /^\/etc\/(?:yum\.repos\.d|dnf|apt|rpm-ostreed\.conf)(?:\/|$)/, answer: PACKAGES },
  { pattern: /^\/etc\/selinux(?:\/|$)/, answer: "there is no SELinux: remove the file" },
  {
    pattern: /^\/etc\/NetworkManager(?:\/|$)/,
    answer: "the network is set up by systemd-networkd: write /etc/systemd/network/NAME.network",
  },
];

const ROOT =
  /^\/dev\/(?:disk\/by-(?:partlabel|label|id)\/(?:root|boot|coreos-boot-disk)|mapper\/root|md\/md-(?:root|boot))$/i;
const SCHEMES = /^(?:s3|gs|arn|tftp):/i;

/** Reports what a configuration wants and Keelson does not have, with the remedy. Nothing of it is skipped silently. */
export function checkLimits(config: Config, report: Report): void {
  const context = new Context(report, 0);
  const { storage, systemd, ignition } = config;
  for (const unit of [...systemd.units, ...systemd.units.flatMap(({ dropins }) => dropins)])
    context.check(unit, "contents", answerFor(unit.contents ?? "", PROGRAMS));
  for (const node of [...storage.files, ...storage.directories, ...storage.links])
    context.check(node, "path", answerFor(node.path, PATHS) ?? answerForPath(node.path));
  for (const filesystem of storage.filesystems) context.check(filesystem, "path", answerForMount(filesystem.path));
  for (const user of config.passwd.users)
    if (user.noCreateHome !== true && user.shouldExist !== false)
      context.check(user, "homeDir", answerForPath(user.homeDir));
  checkWithoutEffect(config, context);
  for (const list of ["shouldExist", "shouldNotExist"] as const)
    for (const argument of config.kernelArguments[list])
      context.check(config.kernelArguments, list, argumentProblem(argument));
  const resources = [
    ...storage.files.flatMap(({ contents, append }) => [contents, ...append]),
    ...ignition.config.merge,
    ignition.config.replace,
  ];
  for (const resource of resources) {
    const scheme = SCHEMES.exec(resource.source ?? "")?.[0];
    if (scheme !== undefined)
      context.check(resource, "source", `${scheme} is not supported: use https://, http:// or data:`);
  }
  for (const disk of [...storage.disks, ...storage.filesystems]) {
    if (ROOT.test(disk.device))
      context.check(
        disk,
        "device",
        "the disk with the system cannot be changed, apart from boot_device as Butane expands it; use another disk, or a partition that osctl install has kept (--keep)",
      );
  }
  for (const raid of storage.raid)
    context.check(raid, "level", raid.level === "linear" ? "the kernel has no linear arrays: use raid0" : undefined);
  for (const luks of storage.luks) {
    const { tpm2, tang, custom } = luks.clevis;
    if (ROOT.test(luks.device ?? ""))
      context.check(
        luks,
        "device",
        "only the TPM can unlock the disk with the system: use boot_device.luks with tpm2: true, and no Tang server",
      );
    else if (tpm2 === true || tang.length > 0 || (custom.pin ?? "") !== "" || luks.cex.enabled === true)
      context.check(
        luks,
        undefined,
        "a data disk cannot have its key in a TPM or on a server: use key_file, and encrypt the system disk, which stores that file",
      );
  }
}

const answerFor = (text: string, missing: readonly Missing[]): string | undefined =>
  missing.find(({ pattern }) => pattern.test(text))?.answer;
