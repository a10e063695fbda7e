import { ApiError } from "../errors.ts";
import type { ApiContext } from "./context.ts";
import type { ApiRequest } from "./http.ts";

/** `/v2/…`: the cluster's copies of its images. The services decide which of them the client may read. */
export async function serveImages(context: ApiContext, request: ApiRequest): Promise<void> {
  const services = context.registry.view.hasServices ? await context.services?.()?.open() : undefined;
  if (services?.serveImages === undefined) throw new ApiError(404, "");
  await services.serveImages(request);
}
