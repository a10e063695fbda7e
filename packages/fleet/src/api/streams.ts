// The calls of `fleetctl cp` and `fleetctl port-forward`. They have the format of `exec`, but run rkt, so the image needs no programs.
import { ApiError } from "../errors.ts";
import type { ApiContext } from "./context.ts";
import { findRunning, isWord, serveCommand } from "./exec.ts";
import type { ApiRequest } from "./http.ts";

/** `POST /units/<n>/files`: sends a path of a container as a tar archive, or unpacks the input there. */
export function copyFiles(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  return serveCommand(context, request, name, async ({ files }, lines) => {
    const { direction, path = "", name: source, followsLink, isForUser } = files ?? {};
    if ((direction !== "read" && direction !== "write") || path === "" || ![path, source ?? ""].every(isWord))
      throw new ApiError(400, "the first line needs files, with a direction and a path");
    const { pod } = await findRunning(context, name);
    if (pod === undefined) throw new ApiError(400, `${name} has no container, so its files are those of its machine`);
    const flags = [
      ...(source === undefined ? [] : [`--name=${source}`]),
      ...(followsLink === true ? ["--follow-link"] : []),
      ...(isForUser === true ? ["--as-user"] : []),
    ];
    return { argv: ["rkt", "files", ...flags, "--", direction, pod, path], lines };
  });
}

/** `POST /units/<n>/tunnel`: input and output are a tunnel of `@keelson/host/tunnel` to the ports of a unit. */
export function openTunnel(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  return serveCommand(context, request, name, async (_, lines) => {
    const { pod, mainPid } = await findRunning(context, name);
    if (pod !== undefined) return { argv: ["rkt", "tunnel", "--", pod], lines };
    const inside = ["rkt", "tunnel", `--inside=${mainPid}`] as const;
    if (context.manager.isSystem !== true) return { argv: inside, lines };
    return { argv: ["nsenter", `--target=${mainPid}`, "--net", "--", ...inside], lines };
  });
}
