import { resolveUser, type UserFiles } from "@keelson/oci";
import {
  CAPABILITIES,
  type ContainerPlan,
  capabilityName,
  convertProfile,
  DEFAULT_CAPABILITIES,
  DEFAULT_PROFILE,
  isProfileName,
  UNCONFINED,
} from "@keelson/pods/sandbox";
import {
  type LinuxContainerSecurityContext,
  SecurityProfile_ProfileType as Profile,
  SupplementalGroupsPolicy,
} from "@keelson/proto/cri";
import { ConfigError } from "../errors.ts";
import type { MachineFacts } from "./machine.ts";

type Context = LinuxContainerSecurityContext | undefined;

/** Those of containerd, for which manifests are written. */
const DEFAULTS = [...DEFAULT_CAPABILITIES, "CAP_AUDIT_WRITE", "CAP_MKNOD", "CAP_NET_RAW"];

/** Returns the user of a container as `USER[:GROUP]`, or undefined for that of its image. @throws ConfigError */
export function userOf(context: Context): string | undefined {
  const user = context?.runAsUsername || context?.runAsUser?.value.toString();
  if (context?.runAsGroup === undefined) return user;
  if (user === undefined) throw new ConfigError("runAsGroup needs runAsUser");
  return `${user}:${context.runAsGroup.value}`;
}

/** Returns all groups of a container's user. With the policy `Merge` these include what the image's /etc/group lists. */
export function groupsOf(context: Context, user: { uid: number; gid: number }, files: UserFiles): number[] {
  const isStrict = context?.supplementalGroupsPolicy === SupplementalGroupsPolicy.Strict;
  const ofImage = isStrict ? [] : resolveUser(String(user.uid), files).additionalGids;
  return [...new Set([user.gid, ...ofImage, ...(context?.supplementalGroups ?? []).map(Number)])];
}

/** Returns the capabilities of a container. `ALL` counts first, then what is added, then what is dropped. @throws ConfigError */
export function capabilitiesOf(
  context: Context,
  machine: MachineFacts,
): Pick<ContainerPlan["process"], "capabilities" | "ownCapabilities"> {
  const { addCapabilities = [], dropCapabilities = [], addAmbientCapabilities = [] } = context?.capabilities ?? {};
  const isAll = (name: string) => name.toUpperCase() === "ALL";
  const named = (names: readonly string[]) =>
    names
      .filter((name) => !isAll(name))
      .map((name) => {
        const known = capabilityName(name);
        if (known === undefined) throw new ConfigError(`${JSON.stringify(name)} is not a capability of Linux`);
        return known;
      });
  const base = dropCapabilities.some(isAll) ? [] : addCapabilities.some(isAll) ? CAPABILITIES : DEFAULTS;
  const ambient = named(addAmbientCapabilities);
  const wanted = new Set([...base, ...named(addCapabilities), ...ambient]).difference(new Set(named(dropCapabilities)));
  const capabilities = machine.capabilities.filter((name) => context?.privileged === true || wanted.has(name));
  return { capabilities, ownCapabilities: ambient.filter((name) => capabilities.includes(name)) };
}

/** Returns the kind of a profile and its file or name. `former` is the field that kubelets before 1.20 set. */
function profileOf(profile: NonNullable<Context>["seccomp"], former = ""): { type: Profile; name: string } {
  if (profile !== undefined)
    return { type: profile.profileType, name: profile.localhostRef.replace(/^localhost\//, "") };
  if (former.startsWith("localhost/")) return { type: Profile.Localhost, name: former.slice("localhost/".length) };
  return { type: former.endsWith("/default") ? Profile.RuntimeDefault : Profile.Unconfined, name: "" };
}

/** Returns the path of the seccomp profile that a container needs, if any. */
export function seccompFile(context: Context): string | undefined {
  const { type, name } = profileOf(context?.seccomp, context?.seccompProfilePath);
  return type === Profile.Localhost && context?.privileged !== true ? name : undefined;
}

/** Unlike with seccomp, a container that names no AppArmor profile gets the default one. @throws ConfigError */
function chooseAppArmor(context: Context): string {
  const { type, name } = profileOf(context?.apparmor, context?.apparmorProfile || "runtime/default");
  if (type !== Profile.Localhost) return type === Profile.Unconfined ? UNCONFINED : DEFAULT_PROFILE;
  if (!isProfileName(name)) throw new ConfigError(`${JSON.stringify(name)} is not the name of an AppArmor profile`);
  return name;
}

/** Returns what confines a container besides its capabilities. `seccompText` is the content of {@link seccompFile}. */
export function confinementOf(
  context: Context,
  container: { readonly capabilities: readonly string[]; readonly architecture: string },
  seccompText: string,
): Pick<ContainerPlan, "seccomp" | "seccompProfile" | "apparmor" | "protectPaths" | "paths" | "isSysWritable"> {
  if (context?.privileged === true)
    return { seccomp: "none", apparmor: UNCONFINED, protectPaths: false, isSysWritable: true };
  const file = seccompFile(context);
  const { maskedPaths = [], readonlyPaths = [] } = context ?? {};
  return {
    seccomp: profileOf(context?.seccomp, context?.seccompProfilePath).type === Profile.Unconfined ? "none" : "default",
    ...(file === undefined ? {} : { seccompProfile: convertProfile(seccompText, file, container) }),
    apparmor: chooseAppArmor(context),
    protectPaths: true,
    // kubelet sends complete lists, and empty ones for `procMount: Unmasked`, which needs a user namespace.
    ...(maskedPaths.length + readonlyPaths.length > 0 || context?.namespaceOptions?.usernsOptions?.uids.length
      ? { paths: { maskedPaths, readonlyPaths } }
      : {}),
  };
}
