import { normalize } from "node:path/posix";
import type { ContainerPlan, OciMount } from "@keelson/pods/sandbox";
import { type Mount, MountPropagation } from "@keelson/proto/cri";
import { ConfigError } from "../errors.ts";
import { RUN } from "./layout.ts";
import { idRanges } from "./pod-namespaces.ts";

const PROPAGATIONS: Readonly<Record<number, NonNullable<ContainerPlan["propagation"]>>> = {
  [MountPropagation.PROPAGATION_HOST_TO_CONTAINER]: "rslave",
  [MountPropagation.PROPAGATION_BIDIRECTIONAL]: "rshared",
};

/** Returns a path in a container in its one spelling. */
export const destinationOf = (path: string): string => normalize(`/${path}`).replace(/(.)\/$/, "$1");

/** Returns the mount of a path of the machine. */
export function bind(source: string, destination: string, options: readonly string[]): OciMount {
  return { destination: destinationOf(destination), type: "bind", source, options: ["rbind", ...options] };
}

/**
 * Returns the mounts of a container, outer ones first. Those of `defaults` are left out where kubelet has its own.
 *
 * @throws ConfigError
 */
export function containerMounts(
  given: readonly Mount[],
  defaults: readonly OciMount[],
): Pick<ContainerPlan, "mounts" | "propagation" | "mountDirectory"> {
  const own = given.map(convert);
  const isReplaced = ({ destination }: OciMount) =>
    own.some(
      (each) => each.destination === destination || (each.destination === "/dev" && destination.startsWith("/dev/")),
    );
  const depth = ({ destination }: OciMount) => destination.split("/").length;
  const mounts = [...defaults.filter((mount) => !isReplaced(mount)), ...own].toSorted((a, b) => depth(a) - depth(b));
  const propagation = (["rshared", "rslave"] as const).find((kind) =>
    own.some(({ options }) => options.includes(kind)),
  );
  // The script `container` makes it a mount of the node, which in rkt's directory would hide the layers of containers that are starting.
  if (propagation === "rshared") return { mounts, propagation, mountDirectory: `${RUN}/layers` };
  return { mounts, propagation: propagation ?? "private" };
}

/** Returns the name of the image that a mount shows, if it does. */
export function imageOf({ image }: Mount): string | undefined {
  return image?.image || undefined;
}

/** `index` is its position in the configuration. */
function convert(mount: Mount, index: number): OciMount {
  const { containerPath, hostPath, readonly, recursiveReadOnly } = mount;
  const name = `the mount at ${JSON.stringify(containerPath)}`;
  const refuse = (why: string) => new ConfigError(`${name} ${why}`);
  if (imageOf(mount) !== undefined) {
    if (hostPath !== "") throw refuse("names both an image and a path on the node");
    if (/^\/|\n|(^|\/)\.\.(\/|$)/.test(mount.imageSubPath))
      throw refuse("has a subPath that is not inside of its image");
    // The script `images` mounts it there.
    return bind(`${RUN}/images/${index}/volume`, containerPath, ["rprivate", "ro", "nosuid", "nodev"]);
  }
  if (!hostPath.startsWith("/")) throw refuse("has no absolute path on the node");
  const propagation = PROPAGATIONS[mount.propagation] ?? "rprivate";
  if (recursiveReadOnly && (!readonly || propagation !== "rprivate"))
    throw refuse("is read-only recursively, so it must be read-only and without propagation");
  const access = recursiveReadOnly ? "rro" : readonly ? "ro" : "rw";
  if (mount.uidMappings.length === 0) return bind(hostPath, containerPath, [propagation, access]);
  const mappings = { uidMappings: idRanges(mount.uidMappings), gidMappings: idRanges(mount.gidMappings) };
  return { ...bind(hostPath, containerPath, [propagation, access, "idmap"]), ...mappings };
}
