import { CoreError } from "@keelson/types";

/** What a machine was given. */
export interface FoundConfig {
  /** The configuration, or an address from which to read it. */
  readonly text?: string;
  readonly url?: string;
  /** Where it was found, for messages. */
  readonly from: string;
  /** Host name that the source gives the machine. */
  readonly hostname?: string;
  /** Public SSH keys that the source gives the user `core`. */
  readonly sshKeys?: readonly string[];
  /** Files that the source implies, such as those of its network. The configuration may replace them. */
  readonly files?: readonly { readonly path: string; readonly content: string }[];
}

/** A configuration that the kernel command line or the platform promises is not there, or cannot be used. */
export class SourceError extends CoreError<"ERR_IGNITION_SOURCE"> {
  readonly code = "ERR_IGNITION_SOURCE";
}

/**
 * Returns one configuration with all that was found. What the source implies comes first, so that the configuration of the user may replace it. An address becomes a configuration that
 * consists of what is there.
 */
export function formatFound({ text = "", url, hostname, sshKeys, files = [] }: FoundConfig): string {
  const all = [...(hostname === undefined ? [] : [{ path: "/etc/hostname", content: `${hostname}\n` }]), ...files];
  const source = url ?? (text === "" ? undefined : dataUrl(text));
  const isPlain = all.length === 0 && sshKeys === undefined;
  if (isPlain && url === undefined) return text;
  const config = isPlain ? { replace: { source } } : source === undefined ? {} : { merge: [{ source }] };
  const storage = {
    files: all.map(({ path, content }) => ({
      path,
      mode: 0o644,
      overwrite: true,
      contents: { source: dataUrl(content) },
    })),
  };
  const passwd = sshKeys && { users: [{ name: "core", sshAuthorizedKeys: sshKeys }] };
  return JSON.stringify({ ignition: { version: "3.6.0", config }, passwd, ...(all.length === 0 ? {} : { storage }) });
}

const dataUrl = (text: string): string => `data:,${encodeURIComponent(text)}`;
