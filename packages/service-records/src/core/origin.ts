// What the cluster remembers of a project that was taken over from Docker. It outlives the project's services.
import * as z from "zod";
import { list } from "./syntax.ts";

const path = z.string().max(4_096);

export const DockerOrigin = z.object({
  /** The directories and files that came from Docker. Deploys mount them, and send nothing for them. */
  paths: list(
    z.object({
      /** As in the Compose file, such as `./uploads`. */
      source: path,
      /** On the machine. */
      path,
      /** Identifies the content at the time of the takeover. Missing if it was too large. */
      digest: z.string().max(64).optional(),
    }),
  ),
  /** Whether its ports are published on its machine, as Docker did. Release 0.6.0 has given some to the proxy. */
  keepsPorts: z.boolean(),
});
export type DockerOrigin = z.infer<typeof DockerOrigin>;
