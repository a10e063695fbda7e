import * as z from "zod";
import { absolute } from "./app-plan.ts";
import type { OciMount } from "./oci-config.ts";
import { refuse } from "./values.ts";

/** Directory of the time zones, on the machine and in containers: tzfile(5). */
export const ZONE_DIRECTORY = "/usr/share/zoneinfo";
/** The time zone of a machine or a container. */
export const LOCALTIME = "/etc/localtime";

const NAME = /^[\w+-]+(\/[\w+-]+){0,3}$/;

/** Schema of a pod's time zone: its name, and its file on the machine. */
export const timezonePlan = z.strictObject({ name: z.string().regex(NAME), source: absolute });
/** The time zone of a pod. */
export type TimezonePlan = z.infer<typeof timezonePlan>;

/** Parses `local` or the name of a time zone. */
export function parseTimezone(flag: string, text: string): string {
  return NAME.test(text) ? text : refuse(flag, text, "is neither local nor a time zone such as Asia/Tokyo");
}

/**
 * Returns what gives a container a time zone: the mount of its file, and the target of the link /etc/localtime. A mount on /etc/localtime would follow
 * the image's link and replace UTC, and programs that read the name from the link would not notice it.
 *
 * @param paths mount points of the container's volumes
 */
export function timezoneOf(
  zone: TimezonePlan | undefined,
  paths: readonly string[],
): { mounts: OciMount[]; localtime?: string } {
  if (zone === undefined || paths.includes(LOCALTIME)) return { mounts: [] };
  const localtime = `${ZONE_DIRECTORY}/${zone.name}`;
  const options = ["bind", "rprivate", "ro", "nosuid", "nodev", "noexec"];
  const isInVolume = paths.some((path) => `${localtime}/`.startsWith(`${path}/`));
  return {
    mounts: isInVolume ? [] : [{ destination: localtime, type: "bind", source: zone.source, options }],
    localtime,
  };
}
