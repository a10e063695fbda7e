import { DataUrlError, decodeDataUrl } from "../data-url.ts";

export interface Address {
  readonly scheme: string;
  readonly query: URLSearchParams;
}

/** Splits an address as upstream does, which accepts more than browsers. Returns undefined if it cannot be an address. */
export function parseAddress(text: string): Address | undefined {
  if (/\p{Cc}/u.test(text) || text.startsWith(":")) return undefined;
  const [, scheme = "", rest = ""] = /^([a-zA-Z][a-zA-Z\d+.-]*):(.*)$/s.exec(text) ?? ["", "", text];
  if (scheme === "" && /^[^/?#]*:/.test(text)) return undefined;
  const isOpaque = scheme !== "" && !rest.startsWith("/");
  const [, host = "", path = ""] = /^(?:\/\/([^/?#]*))?([^?#]*)/.exec(rest) ?? [];
  if (!isOpaque && (/%(?![\da-fA-F]{2})/.test(path) || /[ {}|\\^`]|:(?!\d*$)(?!.*\])/.test(host.replace(/^.*@/, ""))))
    return undefined;
  const query = /\?([^#]*)/.exec(rest)?.[1] ?? "";
  return { scheme: scheme.toLowerCase(), query: new URLSearchParams(query) };
}

/** Returns what is wrong with the source of a file or a configuration. */
export function sourceProblem(source: string, minor: number): string | undefined {
  const address = parseAddress(source);
  if (address === undefined) return "unable to parse url";
  const { scheme, query } = address;
  switch (scheme) {
    case "http":
    case "https":
    case "tftp":
      return undefined;
    case "gs":
      return minor >= 2 ? undefined : "invalid url scheme";
    case "data":
      return dataProblem(source);
    case "arn":
      if (minor < 4) return "invalid url scheme";
      return /^arn:[^:]+:s3:[^:]*:[^:]*:(?:accesspoint\/[^/]+\/.|(?!accesspoint\/)[^/]+\/)/s.test(source)
        ? versionProblem(query)
        : "invalid S3 ARN format";
    case "s3":
      return minor < 4 ? undefined : versionProblem(query);
    default:
      return "invalid url scheme";
  }
}

const versionProblem = (query: URLSearchParams): string | undefined =>
  query.get("versionId") === "" ? "invalid S3 object VersionId" : undefined;

function dataProblem(source: string): string | undefined {
  try {
    decodeDataUrl(source);
    return undefined;
  } catch (error) {
    if (error instanceof DataUrlError) return error.message;
    throw error;
  }
}
