import { InstallError } from "../../core/errors.ts";
import type { FileChanges } from "./butane.ts";
import type { LiveManifest } from "./manifest.ts";
import { type KeptNetwork, permanentMacOf } from "./network.ts";
import { GUESSED_FILE, KEPT_PREFIX, NETWORK_DIRECTORY, networkFilesIn, type Texts, valuesOf } from "./network-files.ts";
import type { Survey } from "./survey.ts";

const UPDATE_FILE = "/etc/keelson/update.d/15-update-server.toml";

/** Whether a machine gets the network of the running server, or only that in its Butane file. */
export type NetworkSource = "server" | "file";

/** A machine's Butane file. */
export interface Described {
  /** Its path, for messages. */
  readonly name: string;
  /** The files that it contains. */
  readonly files: Texts;
}

/**
 * Returns the source of the network's settings if the operator names none. Settings that an earlier installation has proved on the same
 * cards stay, because a rescue system has only a part of them.
 */
export function defaultNetworkSource({ files }: Described, { links }: Pick<Survey, "links">): NetworkSource {
  const macs = Object.entries(networkFilesIn(files)).flatMap(([name, text]) =>
    name.startsWith(KEPT_PREFIX) ? valuesOf(text, "PermanentMACAddress") : [],
  );
  return macs.length > 0 && macs.every((mac) => links.some((link) => permanentMacOf(link) === mac)) ? "file" : "server";
}

/** Returns the changes that give a machine the network of the running system. @throws {InstallError} if that would not do */
export function keepNetwork({ name, files }: Described, kept: KeptNetwork, { ssh }: Pick<Survey, "ssh">): FileChanges {
  const instead = `describe the network in ${name}, and add --network-from file`;
  if (!kept.addresses.includes(ssh.address))
    throw new InstallError(
      `you reach the server at ${ssh.address}, through a tunnel or another interface that cannot be kept. Connect to the address of a network card, or ${instead}`,
    );
  const present = networkFilesIn(files);
  const [planned] = valuesOf(present[GUESSED_FILE] ?? "", "Address").map((address) => address.replace(/\/.*/, ""));
  if (planned !== undefined && !kept.addresses.includes(planned))
    throw new InstallError(
      `${name} gives the machine the address ${planned}, but the server has ${kept.addresses.join(", ")}. Check that this is the right server, and correct the file. To change the server's address, add --network-from file`,
    );
  if (
    kept.addresses.every((address) => address.includes(":")) &&
    !/^FLEET_PUBLIC_IP=/m.test(files["/etc/keelson/fleet.env"] ?? "")
  )
    throw new InstallError(
      `the server has no IPv4 address, so its cluster cannot choose one. In ${name}, set FLEET_PUBLIC_IP in /etc/keelson/fleet.env to its IPv6 address`,
    );
  const replaced = Object.keys(present).filter((file) => file === GUESSED_FILE || file.startsWith(KEPT_PREFIX));
  return {
    remove: replaced.map((file) => NETWORK_DIRECTORY + file),
    put: Object.fromEntries(Object.entries(kept.files).map(([file, text]) => [NETWORK_DIRECTORY + file, text])),
  };
}

/** Returns where a machine will get its updates, the file that it needs for that, and why it would get none. */
export function planUpdates(
  { name, files }: Described,
  manifest: Pick<LiveManifest, "updateKeys" | "updateServer">,
): { readonly server: string | undefined; readonly put: Texts; readonly problem: string | undefined } {
  const textsIn = (paths: RegExp) => Object.entries(files).flatMap(([path, text]) => (paths.test(path) ? text : []));
  const settings = textsIn(/^\/etc\/keelson\/update\.(?:env$|d\/)/).join("\n");
  const own = /^\s*(?:UPDATED_CINCINNATI_BASE_URL|(?:cincinnati\.)?base_url)\s*=\s*["']?([^\s"']+)/m.exec(
    settings,
  )?.[1];
  const server = own ?? manifest.updateServer;
  const hasKey =
    manifest.updateKeys.length > 0 ||
    textsIn(/^\/etc\/keelson\/keys\/.*\.pub$/).length > 0 ||
    /^\s*(?:UPDATED_KEYS_TRUSTED|(?:keys\.)?trusted)\s*=/m.test(settings);
  const missing = [
    ...(server === undefined ? ["an update server"] : []),
    ...(hasKey ? [] : ["a key that verifies them"]),
  ];
  return {
    server,
    put: server === own ? {} : { [UPDATE_FILE]: `[cincinnati]\nbase_url = "${server}"\n` },
    problem:
      missing.length === 0
        ? undefined
        : `The machine will get no updates until ${name} names ${missing.join(" and ")}. See "Updates" in the guide for rented servers.`,
  };
}
