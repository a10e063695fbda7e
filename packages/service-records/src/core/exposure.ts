// Who could reach the services of a project before they gave up their hosts and ports.
import * as z from "zod";
import { GuardedPlace, Maintenance, PublishedPort } from "./service.ts";
import { Runtime, Settings } from "./settings.ts";
import { name, port } from "./syntax.ts";

/** Where the ways to a service end, inside its container. */
const Inside = z.object({
  modes: z.array(z.object({ network: Runtime.shape.network, joinsNetwork: z.boolean().optional() })),
  /** The ports of `Port=`. */
  declared: z.array(z.string()),
  /** The ports that visitors use, each with the one of the container to which it leads. */
  targets: z.array(z.object({ port: z.string(), target: z.string().optional(), isRestricted: z.boolean().optional() })),
  /** Whether visitors may reach it at ports that its file does not name. */
  hasHiddenWays: z.boolean(),
});

/** All ways to reach one service. */
const Exposure = Settings.pick({ allowFrom: true, networks: true, redirects: true, stripPrefixes: true }).extend({
  service: name,
  hosts: z.array(GuardedPlace),
  /** The ports of `Listen=` and `PublishIPv6=`. */
  ports: z.array(port),
  maintenance: Maintenance.optional(),
  /** Missing if they are unknown. */
  published: z.array(PublishedPort).optional(),
  /** Missing if it is unknown. */
  inside: Inside.optional(),
  /** The time of the last release that has listed the service. A destroyed project keeps no releases. */
  releaseMs: z.number().optional(),
  /** Set if `fleetctl destroy` has removed the service, so no deploy has put another one in its place. */
  isDestroyed: z.literal(true).optional(),
});
export type Exposure = z.infer<typeof Exposure>;

/**
 * `services/exposure/<project>`: the exposure of each service just before it last lost a host, or was destroyed. The
 * oldest comes first. It limits what a revert, a rollback or a restore may bring back.
 */
export const ExposureRecord = z.object({ services: z.array(Exposure) });
