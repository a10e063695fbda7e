// Which AppArmor profile a container asks for. The script rt-apparmor decides at each start what the machine can give it.
import type { AppRequest, PodRequest } from "./request.ts";
import { refuse } from "./values.ts";

/** The profile in `scripts/apparmor`. */
export const DEFAULT_PROFILE = "keelson-container";
export const UNCONFINED = "unconfined";

/** Holds a profile that an app has asked for. It is an annotation because earlier releases accept those in units and plans, but refuse unknown flags and fields. */
export const APPARMOR_ANNOTATION = "rkt.apparmor";

/** Reports whether the scripts can put a name into JSON and into a pattern without escaping it. */
export const isProfileName = (text: string): boolean => /^[\w/][\w./+@-]{0,199}$/.test(text);

/** Parses the name of a profile. The default profiles of Docker and podman stand for ours. @throws RequestError */
export function parseProfile(flag: string, text: string): string {
  if (!isProfileName(text)) refuse(flag, text, "is neither unconfined nor the name of an AppArmor profile");
  return /^(?:docker-default|containers-default(?:-[\d.]+)?)$/.test(text) ? DEFAULT_PROFILE : text;
}

/** Paths of the machine whose use the default profile restricts. */
const RESTRICTED_PATH = /^\/(?:$|(?:proc|sys|(?:var\/)?run\/dbus)(?:\/|$))/;

/** Reports whether an app has been granted something that the default profile partly takes back, such as the capability to mount. */
export function hasRestrictedGrant(pod: PodRequest, app: AppRequest): boolean {
  return (
    app.capabilities.some((name) => ["all", "CAP_SYS_ADMIN", "CAP_SYS_PTRACE"].includes(name)) ||
    app.unmaskedPaths !== undefined ||
    pod.insecure.has("paths") ||
    pod.sharedNamespaces?.includes("pid") === true ||
    pod.volumes.some((volume) => volume.kind === "host" && RESTRICTED_PATH.test(volume.source))
  );
}

/**
 * Keeps the units of earlier releases working. Those releases dropped `apparmor=unconfined` when they generated a unit, so its container may depend on
 * that setting. Today's units always name a profile if {@link hasRestrictedGrant} holds, and one that names none therefore stays unconfined.
 */
export function keepEarlierUnit(pod: PodRequest): PodRequest {
  const apps = pod.apps.map((app) =>
    hasRestrictedGrant(pod, app)
      ? { ...app, annotations: { [APPARMOR_ANNOTATION]: UNCONFINED, ...app.annotations } }
      : app,
  );
  return { ...pod, apps };
}
