import { RequestError } from "../errors.ts";
import { parseApp, parseMounts, type RawApp } from "./app-flags.ts";
import { addFlag, type FlagTable, flagsOf, type ParsedFlags, readToken, WORDS_MAX } from "./flags.ts";
import { refuseForeignFlag } from "./foreign-flags.ts";
import { parsePodFlags } from "./pod-flags.ts";
import { type PodRequest, parseInsecure } from "./request.ts";
import { APP_FLAGS, POD_FLAGS } from "./run-flags.ts";
import { checkProcessIds, FIRST_AUTOMATIC_ID, makeUserNamespace } from "./user-namespace.ts";
import { hasControl, refuse, refuseFlag } from "./values.ts";

/** Maximum number of apps in a pod. */
export const APPS_MAX = 32;

/**
 * Parses `[pod flags] IMAGE [app flags] [-- args [---]] IMAGE …` as rkt does: a flag of an app belongs to the image before it, and `--mount`
 * before the first image to every app. `extra` has further flags of the command, such as `--quiet`, whose values are returned separately.
 *
 * @throws RequestError with the invalid argument and what is expected
 */
export function parseRunArguments(
  argv: readonly string[],
  extra: FlagTable = {},
): { request: PodRequest; flags: ParsedFlags } {
  if (argv.length > WORDS_MAX) throw new RequestError(`more than ${WORDS_MAX} words`);
  for (const word of argv) if (word.includes("\0")) throw new RequestError("a word of the command line holds a NUL");
  const table: FlagTable = { ...POD_FLAGS, ...APP_FLAGS, ...extra };
  const pod = new Map<string, string[]>();
  const apps: RawApp[] = [];
  for (let at = 0; at < argv.length; ) {
    refuseForeignFlag(argv[at] ?? "");
    const { token, next } = readToken(table, argv, at);
    at = next;
    const app = apps.at(-1);
    if (token.type === "flag") {
      const isOfPod = !Object.hasOwn(APP_FLAGS, token.name) || (token.name === "mount" && app === undefined);
      if (isOfPod) addFlag(table, pod, token.name, token.value);
      else if (app === undefined)
        throw new RequestError(`--${token.name} belongs to an app: it must stand after its image`, {
          flag: token.name,
        });
      else addFlag(table, app.flags, token.name, token.value);
    } else if (token.text === "--") {
      if (app === undefined) throw new RequestError("an image must stand before --");
      const end = argv.indexOf("---", at);
      app.args = argv.slice(at, end === -1 ? argv.length : end);
      at = end === -1 ? argv.length : end + 1;
    } else if (token.text === "---") throw new RequestError("--- ends an app's arguments, which begin with --");
    else {
      if (token.text === "" || hasControl(token.text)) refuse("image", token.text, "is not the name of an image");
      apps.push({ image: token.text, flags: new Map(), args: [] });
    }
  }
  if (apps.length === 0 && !pod.has("no-apps"))
    throw new RequestError("no image is given, as in: rkt run --net=host docker://registry.example/web:1");
  if (apps.length > APPS_MAX) throw new RequestError(`a pod has ${APPS_MAX} apps at most`);
  const flags = flagsOf(pod, []);
  const insecure = parseInsecure(flags.all("insecure-options"));
  const mounts = parseMounts(flags);
  const request: PodRequest = {
    ...parsePodFlags(flags, insecure),
    apps: apps.map((app) => parseApp(app, insecure, mounts)),
  };
  checkRequest(request);
  return { request, flags };
}

/** Checks that the parts of a request fit together. @throws RequestError */
function checkRequest(request: PodRequest): void {
  const names = request.volumes.map(({ name }) => name);
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  if (twice !== undefined) refuse("--volume", twice, "is given twice");
  for (const app of request.apps) {
    const unknown = app.mounts.find(({ volume }) => !names.includes(volume));
    if (unknown !== undefined) refuse("--mount", unknown.volume, "is not the name of a --volume");
    const targets = app.mounts.map(({ target }) => target);
    const doubled = targets.find((target, i) => targets.indexOf(target) !== i);
    if (doubled !== undefined) refuse("--mount", doubled, "has two volumes");
  }
  checkAutomaticIds(request);
  if (request.net.kind !== "cni" && request.ports.length > 0)
    refuseFlag(
      "--port",
      `with --net=${request.net.kind} there is nothing to publish: ports are the machine's own, or there are none`,
    );
  const keys = request.ports.map((port) => `${port.hostIp ?? ""}/${port.hostPort}/${port.protocol}`);
  const doubled = request.ports.find((_, i) => keys.indexOf(keys[i] ?? "") !== i);
  if (doubled !== undefined) refuse("--port", String(doubled.hostPort), "is published twice");
  if (request.net.kind === "host" && Object.keys(request.sysctls).some((key) => key.startsWith("net.")))
    refuseFlag("--sysctl", "net.* with --net=host would change the machine's own settings");
}

/** Checks the IDs that are known without the image, so that a file with them is refused before it is deployed. */
function checkAutomaticIds({ users, apps }: PodRequest): void {
  if (users?.isAutomatic !== true) return;
  const toId = (text = "") => (/^\d+$/.test(text) ? Number(text) : undefined);
  for (const { user = "", group, additionalGids } of apps) {
    const [uid, gid = group] = user.split(":");
    checkProcessIds(makeUserNamespace(users, FIRST_AUTOMATIC_ID), { uid: toId(uid), gid: toId(gid), additionalGids });
  }
}
