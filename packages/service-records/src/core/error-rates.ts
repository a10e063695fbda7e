import * as z from "zod";

const Counts = z.object({ responses: z.int().min(0), errors: z.int().min(0) });
/** Numbers of HTTP requests that have ended, and of those that got a status of 500 or more or were abandoned. */
export type Counts = z.infer<typeof Counts>;

/** What a replica has answered lately. Its machine keeps reporting this for a while after the replica has been replaced. */
export const ResponseReport = Counts.extend({
  unit: z.string(),
  revision: z.int(),
  /** The last few of these responses. */
  latest: Counts,
  /** Whether it has lately failed a fifth of its requests. All machines then report on its service. */
  isAlarming: z.boolean(),
  /** Set while requests wait for it, and it has not sent anything yet. */
  isStalled: z.boolean().optional(),
});
export type ResponseReport = z.infer<typeof ResponseReport>;

const Ejection = z.object({
  unit: z.string(),
  machineId: z.string(),
  revision: z.int(),
  reason: z.string(),
  durationMs: z.number(),
});
/** A ready replica that gets traffic only as a fallback. */
export type Ejection = z.infer<typeof Ejection>;

/** `services/ejection/<service>`. */
export const EjectionRecord = z.object({ replicas: z.array(Ejection) });
